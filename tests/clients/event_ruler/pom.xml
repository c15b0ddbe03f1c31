<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- What Judge.java needs; support/machine/java.py has Maven fetch it once. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>stator.tests</groupId>
  <artifactId>judge</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency>
      <groupId>software.amazon.event.ruler</groupId>
      <artifactId>event-ruler</artifactId>
      <version>2.1.0</version>
    </dependency>
  </dependencies>
</project>

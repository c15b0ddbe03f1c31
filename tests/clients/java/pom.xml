<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- What DaxCalls.java needs; programs.py has Maven fetch it once. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>stator.tests</groupId>
  <artifactId>dax-calls</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency>
      <groupId>software.amazon.dax</groupId>
      <artifactId>amazon-dax-client</artifactId>
      <version>2.0.10</version>
    </dependency>
  </dependencies>
</project>

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import software.amazon.event.ruler.Machine;

/** Each line has a pattern and records, between tabs. Prints 1 or 0 for each record, or "refused". */
public class Judge {
  public static void main(String[] arguments) throws Exception {
    var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line; (line = lines.readLine()) != null; ) {
      System.out.println(judged(line.split("\t")));
    }
  }

  static String judged(String[] texts) throws Exception {
    var machine = Machine.builder().build();
    try {
      machine.addRule("rule", texts[0]);
    } catch (Exception error) {
      return "refused";
    }
    var said = new StringBuilder();
    for (int at = 1; at < texts.length; at++) {
      said.append(machine.rulesForJSONEvent(texts[at]).isEmpty() ? '0' : '1');
    }
    return said.toString();
  }
}

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.apache.kafka.common.security.kerberos.KerberosName;
import org.apache.kafka.common.security.kerberos.KerberosShortNamer;

/** For each line "RULES PRINCIPAL", prints Kafka's user in the realm LAB: nothing without one, "!" for invalid rules. */
public class ShortNames {
    public static void main(String[] arguments) {
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        in.lines().map(line -> line.split(" ")).forEach(words -> out.println(user(words[0], words[1])));
    }

    static String user(String rules, String principal) {
        KerberosShortNamer namer = null;
        try {
            namer = KerberosShortNamer.fromUnparsedRules("LAB", List.of(rules.split(",")));
            return namer.shortName(KerberosName.parse(principal));
        } catch (Exception refusal) {
            return namer == null ? "!" : "";
        }
    }
}

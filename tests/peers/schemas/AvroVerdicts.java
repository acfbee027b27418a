import java.io.BufferedReader;
import java.io.InputStreamReader;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;

/** Reads lines of a reader's schema, a tab and a writer's. Prints Apache Avro's verdict for each. */
public class AvroVerdicts {
    public static void main(String[] arguments) throws Exception {
        StringBuilder out = new StringBuilder();
        new BufferedReader(new InputStreamReader(System.in)).lines().forEach(line -> out.append(verdict(line.split("\t"))).append('\n'));
        System.out.print(out);
    }

    static String verdict(String[] pair) {
        Schema reader, writer;
        try {
            reader = new Schema.Parser().setValidateDefaults(false).parse(pair[0]);
            writer = new Schema.Parser().setValidateDefaults(false).parse(pair[1]);
        } catch (RuntimeException invalid) {
            return "INVALID";
        }
        try {
            return SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getType().name();
        } catch (RuntimeException ambiguousAlias) {
            return "INCOMPATIBLE";
        }
    }
}

import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Properties;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Writes numbered records for klog's tests, 500 a second, until its stdin ends. Kafka's producer is idempotent by default and waits for all
 * in-sync replicas.
 *
 * NumberedRecords BOOTSTRAP TOPIC PARTITIONS: prints "NUMBER PARTITION OFFSET" for each acknowledged record, and the error of any other.
 */
public class NumberedRecords {
    private static volatile boolean stopping;

    public static void main(String[] args) throws InterruptedException {
        Thread stdin = new Thread(NumberedRecords::readToEnd);
        stdin.setDaemon(true);
        stdin.start();
        Properties settings = new Properties();
        settings.put("bootstrap.servers", args[0]);
        // A busy machine takes its time to start brokers.
        settings.put("delivery.timeout.ms", "600000");
        int partitions = Integer.parseInt(args[2]);
        PrintStream out = new PrintStream(System.out, false);
        try (KafkaProducer<byte[], byte[]> producer =
                new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer())) {
            for (long next = 0; !stopping; Thread.sleep(20)) {
                for (int i = 0; i < 10; i++) {
                    long number = next++;
                    producer.send(new ProducerRecord<>(args[1], (int) (number % partitions), null, value(number)), (written, error) ->
                        out.println(error == null ? number + " " + written.partition() + " " + written.offset() : number + ": " + error));
                }
            }
        }
        out.flush();
    }

    private static void readToEnd() {
        try {
            System.in.readAllBytes();
        } catch (IOException e) {
            e.printStackTrace();
        }
        stopping = true;
    }

    /** As `value` in tests/harness/loads/load.rs. */
    private static byte[] value(long number) {
        byte[] head = (number + " ").getBytes(StandardCharsets.US_ASCII);
        byte[] value = Arrays.copyOf(head, head.length + (int) (number * 37 % 900));
        for (int i = head.length; i < value.length; i++) {
            value[i] = (byte) (number + i - head.length);
        }
        return value;
    }
}

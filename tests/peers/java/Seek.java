import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Seek BOOTSTRAP TOPIC start|offset|time NUMBER: prints "OFFSET VALUE" for the committed records of partition 0, from there to its end.
 * An offset outside of the log is an error.
 */
public class Seek {
    public static void main(String[] args) {
        Properties settings = new Properties();
        settings.put("bootstrap.servers", args[0]);
        settings.put("isolation.level", "read_committed");
        settings.put("auto.offset.reset", "none");
        TopicPartition partition = new TopicPartition(args[1], 0);
        long number = Long.parseLong(args[3]);
        try (KafkaConsumer<String, String> consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(List.of(partition));
            switch (args[2]) {
                case "start" -> consumer.seekToBeginning(List.of(partition));
                case "offset" -> consumer.seek(partition, number);
                default -> consumer.seek(partition, consumer.offsetsForTimes(Map.of(partition, number)).get(partition).offset());
            }
            long end = consumer.endOffsets(List.of(partition)).get(partition);
            long deadline = System.nanoTime() + 100_000_000_000L;
            while (consumer.position(partition) < end && System.nanoTime() < deadline) {
                for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(100))) {
                    System.out.println(record.offset() + " " + record.value());
                }
            }
        }
    }
}

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.ByteBufferDeserializer;

/**
 * ShareDrain BOOTSTRAP TOPIC GROUP MEMBERS RECORDS: the members of a share group accept that many records, with the client's defaults.
 * Prints the seconds from the first record to the last, so the wait for the first assignment does not count.
 */
public class ShareDrain {
    private static final AtomicLong FIRST = new AtomicLong(), LAST = new AtomicLong(), LEFT = new AtomicLong();

    public static void main(String[] args) throws InterruptedException {
        LEFT.set(Long.parseLong(args[4]));
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            System.exit(1);
        });
        Thread[] members = new Thread[Integer.parseInt(args[3])];
        for (int i = 0; i < members.length; i++) {
            members[i] = new Thread(() -> drain(args[0], args[1], args[2]));
            members[i].start();
        }
        for (Thread member : members) {
            member.join();
        }
        System.out.println((LAST.get() - FIRST.get()) / 1e9);
    }

    private static void drain(String bootstrap, String topic, String group) {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "group.id", group);
        try (var member = new KafkaShareConsumer<>(settings, new ByteBufferDeserializer(), new ByteBufferDeserializer())) {
            member.subscribe(List.of(topic));
            while (LEFT.get() > 0) {
                int count = member.poll(Duration.ofMillis(100)).count();
                if (count > 0) {
                    FIRST.compareAndSet(0, System.nanoTime());
                    LAST.set(System.nanoTime());
                    LEFT.addAndGet(-count);
                }
            }
        }
    }
}

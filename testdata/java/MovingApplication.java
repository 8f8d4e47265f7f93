import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Produces numbers to a topic and consumes it in a group, until SIGTERM. cmd/internal/e2e/links/application_test.go describes the output.
 * java -cp 'target/dependency/*' MovingApplication.java BROKERS TOPIC PARTITIONS GROUP FIRST-VALUE
 */
public class MovingApplication {
    static volatile boolean running = true;

    public static void main(String[] args) throws Exception {
        Thread main = Thread.currentThread();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            running = false;
            try {
                main.join(120_000);
            } catch (InterruptedException e) {
                e.printStackTrace();
            }
        }));
        Map<String, Object> settings = Map.of("bootstrap.servers", args[0], "group.id", args[3],
            "auto.offset.reset", "earliest", "session.timeout.ms", 120_000, "compression.type", "gzip");
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
             var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(args[1]));
            for (long next = Long.parseLong(args[4]); running; next++) {
                long value = next, began = System.nanoTime();
                int partition = (int) (value % Integer.parseInt(args[2]));
                producer.send(new ProducerRecord<>(args[1], partition, null, Long.toString(value)), (at, e) ->
                    System.out.println(e != null ? "failed " + value + " " + e
                        : "sent " + partition + " " + at.offset() + " " + value + " " + (System.nanoTime() - began) / 1_000_000));
                for (var r : consumer.poll(Duration.ZERO)) {
                    System.out.println("read " + r.partition() + " " + r.offset() + " " + r.value());
                }
                Thread.sleep(50);
            }
            consumer.commitSync();
        } catch (RuntimeException e) {
            System.out.println("failed " + e);
        }
        System.out.println("stopped");
    }
}

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Produces to three partitions, or consumes them in a group, and prints when each record is acknowledged or received.
 * cmd/internal/e2e/bench/bench_failover_clients_test.go describes the output.
 * java -cp 'target/dependency/*' Progress.java producer|consumer TOPIC KEY=VALUE...
 */
public class Progress {
    public static void main(String[] args) throws Exception {
        Map<String, Object> settings = new HashMap<>();
        for (String setting : List.of(args).subList(2, args.length)) {
            String[] pair = setting.split("=", 2);
            settings.put(pair[0], pair[1]);
        }
        if (args[0].equals("producer")) produce(args[1], settings);
        else consume(args[1], settings);
    }

    static void report(int partition) {
        System.out.println("progress " + partition + " " + System.currentTimeMillis());
    }

    static void produce(String topic, Map<String, Object> settings) throws InterruptedException {
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            while (true) {
                for (int partition = 0; partition < 3; partition++) {
                    producer.send(new ProducerRecord<>(topic, partition, null, "x"), (at, e) -> {
                        if (e != null) System.out.println("failed " + e);
                        else report(at.partition());
                    });
                }
                Thread.sleep(100);
            }
        }
    }

    static void consume(String topic, Map<String, Object> settings) {
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (true) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) report(record.partition());
            }
        }
    }
}

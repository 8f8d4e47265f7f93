import java.io.File;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Produces numbered records of 4 KB to a topic of one partition until STOP-FILE exists, and reads them, with default settings.
 * cmd/internal/e2e/objectstore/transit_clients_test.go describes the output.
 * java -cp 'target/dependency/*' Numbered.java BROKERS TOPIC STOP-FILE plain|transactions
 */
public class Numbered {
    static final int GROUP = 40;

    public static void main(String[] args) throws Exception {
        boolean transactions = args[3].equals("transactions");
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> System.out.println("failed " + e));
        new Thread(() -> read(args[0], args[1], transactions)).start();
        Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", args[0]));
        if (transactions) settings.put("transactional.id", args[1]);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            if (transactions) producer.initTransactions();
            for (int group = 0; !new File(args[2]).exists(); group++) {
                boolean aborts = transactions && group % 3 == 2;
                if (transactions) producer.beginTransaction();
                for (int i = 0; i < GROUP; i++) {
                    int number = group * GROUP + i;
                    producer.send(new ProducerRecord<>(args[1], value(number)), (at, e) -> {
                        if (e != null) System.out.println("failed " + e);
                        else if (!aborts) System.out.println("sent " + number);
                    });
                    Thread.sleep(transactions ? 10 : 50);
                }
                if (aborts) {
                    producer.flush();
                    producer.abortTransaction();
                } else if (transactions) {
                    producer.commitTransaction();
                }
            }
        }
        System.out.println("stopped");
    }

    static String value(int number) {
        return String.format("%07d ", number).repeat(512);
    }

    static void read(String brokers, String topic, boolean transactions) {
        Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", brokers, "auto.offset.reset", "earliest"));
        if (transactions) settings.put("isolation.level", "read_committed");
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(List.of(new TopicPartition(topic, 0)));
            while (true) {
                for (var r : consumer.poll(Duration.ofSeconds(1))) {
                    int number = Integer.parseInt(r.value().substring(0, 7));
                    System.out.println(r.value().equals(value(number)) ? "read " + number : "failed at offset " + r.offset());
                }
            }
        }
    }
}

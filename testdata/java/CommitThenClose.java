import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Consumers that call commitAsync after each of 10 records, and then close. Prints each group's committed offset.
 * Arguments: bootstrap servers, number of groups.
 */
public class CommitThenClose {
    public static void main(String[] args) throws Exception {
        var partition = new TopicPartition("commits", 0);
        Map<String, Object> servers = Map.of("bootstrap.servers", args[0]);
        try (var producer = new KafkaProducer<>(servers, new StringSerializer(), new StringSerializer())) {
            for (int i = 0; i < 10; i++) {
                producer.send(new ProducerRecord<>(partition.topic(), 0, null, "v")).get();
            }
        }
        try (var admin = Admin.create(servers)) {
            for (int i = 0; i < Integer.parseInt(args[1]); i++) {
                String group = "g" + i;
                consume(args[0], group, i % 4 == 3 ? "consumer" : "classic", partition);
                var committed = admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get().get(partition);
                System.out.println("committed " + (committed == null ? -1 : committed.offset()));
            }
        }
    }

    static void consume(String servers, String group, String protocol, TopicPartition partition) {
        Map<String, Object> configs = Map.of("bootstrap.servers", servers, "group.id", group, "group.protocol", protocol,
            "enable.auto.commit", false, "auto.offset.reset", "earliest", "fetch.max.wait.ms", 10);
        try (var consumer = new KafkaConsumer<>(configs, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(partition.topic()));
            for (int seen = 0; seen < 10; ) {
                for (var record : consumer.poll(Duration.ofMillis(100))) {
                    consumer.commitAsync(Map.of(partition, new OffsetAndMetadata(record.offset() + 1)), null);
                    seen++;
                }
            }
        }
    }
}

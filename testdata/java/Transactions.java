import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Writes transactions into both partitions of a topic, every third aborted, and beside that copies another topic exactly once.
 * Each transaction is printed as a line of a history (cmd/internal/history), with HIST before it.
 * java -cp 'target/dependency/*' Transactions.java BROKERS SECONDS NUMBER TOPIC FROM TO
 */
public class Transactions {
    static String[] args;
    static Instant until;

    public static void main(String[] a) throws Exception {
        args = a;
        Thread copies = new Thread(Transactions::copy);
        KafkaProducer<String, String> p = open("write");
        System.out.println("ready");
        until = Instant.now().plusSeconds(Long.parseLong(args[1]));
        copies.start();
        write(p);
        copies.join();
        System.out.println("done");
        System.exit(0);
    }

    static KafkaProducer<String, String> open(String what) {
        while (true) {
            Properties c = new Properties();
            c.put("bootstrap.servers", args[0]);
            c.put("transactional.id", "java-" + what);
            c.put("transaction.timeout.ms", "10000");
            c.put("request.timeout.ms", "3000");
            c.put("delivery.timeout.ms", "15000");
            c.put("max.block.ms", "15000");
            KafkaProducer<String, String> p = new KafkaProducer<>(c, new StringSerializer(), new StringSerializer());
            try {
                p.initTransactions();
                return p;
            } catch (RuntimeException e) {
                System.out.println("begins anew: " + e);
                p.close(Duration.ZERO);
            }
        }
    }

    static long now() {
        Instant i = Instant.now();
        return i.getEpochSecond() * 1_000_000_000L + i.getNano();
    }

    /** A transaction under way. */
    static class Txn {
        final long began = now();
        long ending;
        boolean decided;
        final List<String> sends = new ArrayList<>();
        final List<Future<RecordMetadata>> acks = new ArrayList<>();
        final Map<String, List<String>> polled = new TreeMap<>();

        void send(KafkaProducer<String, String> p, String topic, int partition, long value, String from) {
            sends.add("[\"s\",\"" + topic + "-" + partition + "\"," + value + ",%d" + from + "]");
            acks.add(null);
            acks.set(acks.size() - 1, p.send(new ProducerRecord<>(topic, partition, null, Long.toString(value))));
        }

        void print(int process, String type) {
            List<String> ops = new ArrayList<>();
            if (!polled.isEmpty()) {
                List<String> keys = new ArrayList<>();
                polled.forEach((k, v) -> keys.add("\"" + k + "\":[" + String.join(",", v) + "]"));
                ops.add("[\"p\",{" + String.join(",", keys) + "}]");
            }
            for (int i = 0; i < sends.size(); i++) {
                long offset = -1;
                try {
                    if (acks.get(i) != null && acks.get(i).isDone()) offset = acks.get(i).get().offset();
                } catch (Exception e) {
                    offset = -1;
                }
                ops.add(String.format(sends.get(i), offset));
            }
            String line = "{\"t0\":" + began + ",\"t\":" + now() + ",\"p\":" + process + ",\"type\":\"" + type + "\",\"f\":\"txn\",\"rc\":true,\"te\":" + ending
                + ",\"ops\":[" + String.join(",", ops) + "]}";
            synchronized (System.out) {
                System.out.println("HIST " + line);
            }
        }
    }

    static void write(KafkaProducer<String, String> p) {
        int number = Integer.parseInt(args[2]);
        int process = number;
        long value = number * 1_000_000L;
        for (int i = 0; Instant.now().isBefore(until); i++) {
            Txn t = new Txn();
            boolean commit = i % 3 != 2;
            try {
                p.beginTransaction();
                for (int k = 0; k < 2; k++) {
                    t.send(p, args[3], 0, ++value, "");
                    t.send(p, args[3], 1, ++value, "");
                }
                p.flush();
                if (commit) {
                    t.ending = now();
                    p.commitTransaction();
                } else {
                    p.abortTransaction();
                }
                t.print(process, commit ? "ok" : "fail");
                Thread.sleep(5);
            } catch (Exception e) {
                System.out.println("transaction " + i + ": " + e);
                t.print(process++, t.ending != 0 ? "info" : "fail");
                p.close(Duration.ZERO);
                p = open("write");
            }
        }
        p.close(Duration.ofSeconds(10));
    }

    static void copy() {
        int number = Integer.parseInt(args[2]);
        int process = number + 1000;
        long value = number * 1_000_000L + 500_000;
        Properties c = new Properties();
        c.put("bootstrap.servers", args[0]);
        c.put("group.id", "copy-" + args[4]);
        c.put("isolation.level", "read_committed");
        c.put("enable.auto.commit", "false");
        c.put("auto.offset.reset", "earliest");
        c.put("max.poll.records", "20");
        KafkaConsumer<String, String> in = new KafkaConsumer<>(c, new StringDeserializer(), new StringDeserializer());
        KafkaProducer<String, String> p = open("copy");
        in.subscribe(List.of(args[4]));
        for (int i = 0; Instant.now().isBefore(until); i++) {
            Txn t = null;
            try {
                ConsumerRecords<String, String> rs = in.poll(Duration.ofMillis(200));
                if (rs.isEmpty()) continue;
                t = new Txn();
                p.beginTransaction();
                Map<TopicPartition, OffsetAndMetadata> next = new HashMap<>();
                for (ConsumerRecord<String, String> r : rs) {
                    String key = r.topic() + "-" + r.partition();
                    t.polled.computeIfAbsent(key, k -> new ArrayList<>()).add("[" + r.offset() + "," + r.value() + "]");
                    t.send(p, args[5], r.partition(), ++value, ",\"" + key + "\"," + r.offset());
                    next.put(new TopicPartition(r.topic(), r.partition()), new OffsetAndMetadata(r.offset() + 1));
                }
                p.sendOffsetsToTransaction(next, in.groupMetadata());
                if (i % 4 == 3) throw new IllegalStateException("changes its mind");
                p.flush();
                t.ending = now();
                p.commitTransaction();
                t.print(process, "ok");
            } catch (Exception e) {
                System.out.println("copy " + i + ": " + e);
                if (t != null) t.print(process++, t.ending != 0 ? "info" : "fail");
                try {
                    if (t != null && t.ending != 0) throw e;
                    p.abortTransaction();
                } catch (Exception fatal) {
                    p.close(Duration.ZERO);
                    p = open("copy");
                }
                while (!back(in)) process++;
            }
        }
        p.close(Duration.ofSeconds(10));
        in.close();
    }

    /** Goes back to what is committed. */
    static boolean back(KafkaConsumer<String, String> in) {
        try {
            in.committed(in.assignment(), Duration.ofSeconds(10)).forEach((tp, o) -> {
                if (o != null) in.seek(tp, o);
                else in.seekToBeginning(List.of(tp));
            });
            return true;
        } catch (RuntimeException e) {
            System.out.println("where it is: " + e);
            return false;
        }
    }
}

import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.MapFunction;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.state.CheckpointListener;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.sink.TransactionNamingStrategy;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.runtime.state.FunctionInitializationContext;
import org.apache.flink.runtime.state.FunctionSnapshotContext;
import org.apache.flink.streaming.api.checkpoint.CheckpointedFunction;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/** Copies the topic "in" to "out" exactly once, in a MiniCluster. Arguments: BOOTSTRAP NAMING_STRATEGY. */
public class Copy {
    /** Fails once after each of two records. The sink is chained to it, and has flushed the record by then. */
    public static class Failer implements MapFunction<String, String>, CheckpointedFunction, CheckpointListener {
        private static final AtomicBoolean failedCheckpoint = new AtomicBoolean();
        private static final AtomicBoolean failedCommit = new AtomicBoolean();
        private boolean failCheckpoint;
        private boolean failCommit;
        private long doomedCommit = Long.MAX_VALUE;

        @Override
        public String map(String value) {
            failCheckpoint |= value.equals("fail-checkpoint");
            failCommit |= value.equals("fail-commit");
            return value;
        }

        @Override
        public void initializeState(FunctionInitializationContext context) {
            context.getRestoredCheckpointId().ifPresent(id -> System.out.println(
                "restored checkpoint " + id + " after " + (failedCommit.get() ? "fail-commit" : "fail-checkpoint")));
        }

        @Override
        public void snapshotState(FunctionSnapshotContext context) {
            if (failCheckpoint && !failedCheckpoint.getAndSet(true)) {
                throw new IllegalStateException("planned failure: recovery must abort the transactions");
            }
            if (failCommit) {
                doomedCommit = Math.min(doomedCommit, context.getCheckpointId());
            }
        }

        @Override
        public void notifyCheckpointComplete(long id) {
            if (id >= doomedCommit && !failedCommit.getAndSet(true)) {
                throw new IllegalStateException("planned failure: recovery must commit the transactions again");
            }
        }
    }

    public static void main(String[] args) throws Exception {
        var config = new Configuration();
        config.setString("jobmanager.execution.failover-strategy", "full");
        for (String key : new String[] {"rest.bind-address", "jobmanager.bind-host", "taskmanager.bind-host"}) {
            config.setString(key, "127.0.0.1");
        }
        var env = StreamExecutionEnvironment.createLocalEnvironment(4, config);
        env.enableCheckpointing(1000);
        var source = KafkaSource.<String>builder()
            .setBootstrapServers(args[0])
            .setTopics("in")
            .setGroupId("copy")
            .setValueOnlyDeserializer(new SimpleStringSchema())
            .build();
        var sink = KafkaSink.<String>builder()
            .setBootstrapServers(args[0])
            .setRecordSerializer(KafkaRecordSerializationSchema.builder()
                .setTopic("out").setValueSerializationSchema(new SimpleStringSchema()).build())
            .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
            .setTransactionalIdPrefix("copy")
            .setTransactionNamingStrategy(TransactionNamingStrategy.valueOf(args[1]))
            .setProperty("transaction.timeout.ms", Long.toString(Duration.ofMinutes(15).toMillis()))
            .build();
        env.fromSource(source, WatermarkStrategy.noWatermarks(), "in").map(new Failer()).sinkTo(sink);
        env.execute("copy");
    }
}

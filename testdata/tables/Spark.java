import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.time.LocalDate;
import java.time.temporal.Temporal;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.Map;
import org.apache.logging.log4j.Level;
import org.apache.logging.log4j.core.config.Configurator;
import org.apache.spark.sql.Dataset;
import org.apache.spark.sql.Row;
import org.apache.spark.sql.SparkSession;
import scala.jdk.javaapi.CollectionConverters;

/** Answers each line of SQL with a line of JSON: the rows, or an error as a string. Arguments are NAME=VALUE settings. */
public class Spark {
    public static void main(String[] args) throws Exception {
        var out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        System.setOut(System.err);
        Configurator.setRootLevel(Level.ERROR);
        var builder = SparkSession.builder().master("local[2]")
            .config("spark.ui.enabled", false)
            .config("spark.log.level", "ERROR")
            .config("spark.driver.host", "127.0.0.1")
            .config("spark.sql.session.timeZone", "UTC")
            .config("spark.sql.datetime.java8API.enabled", true)
            .config("spark.sql.codegen.wholeStage", false) // compiling takes longer than these queries
            .config("spark.sql.catalog.chronik.cache-enabled", false); // tables change between queries
        for (String arg : args) {
            builder.config(arg.split("=", 2)[0], arg.split("=", 2)[1]);
        }
        var spark = builder.getOrCreate();
        var json = new ObjectMapper();
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String sql; (sql = in.readLine()) != null; ) {
            Object result;
            try {
                var rows = sql.startsWith("STREAM ") ? stream(spark, sql.substring("STREAM ".length())) : spark.sql(sql);
                result = rows.collectAsList().stream().map(Spark::plain).toList();
            } catch (Exception e) {
                result = e.toString();
            }
            out.println(json.writeValueAsString(result));
        }
        System.exit(0);
    }

    /** Answers "STREAM TABLE" with all that the streaming reader delivers. */
    static Dataset<Row> stream(SparkSession spark, String table) throws Exception {
        var query = spark.readStream().format("iceberg").option("streaming-max-files-per-micro-batch", 4)
            .option("streaming-skip-overwrite-snapshots", true).option("streaming-skip-delete-snapshots", true).load(table)
            .writeStream().format("memory").queryName("streamed").start();
        query.processAllAvailable();
        query.stop();
        return spark.table("streamed");
    }

    /** Tags the types that JSON lacks. */
    static Object plain(Object v) {
        if (v instanceof Row row) {
            var fields = new LinkedHashMap<String, Object>();
            for (int i = 0; i < row.size(); i++) {
                fields.put(row.schema().fieldNames()[i], plain(row.get(i)));
            }
            return fields;
        } else if (v instanceof scala.collection.Map<?, ?> map) {
            return tagged("map", CollectionConverters.asJava(map).entrySet().stream()
                .map(e -> Arrays.asList(plain(e.getKey()), plain(e.getValue()))).toList());
        } else if (v instanceof scala.collection.Seq<?> list) {
            return CollectionConverters.asJava(list).stream().map(Spark::plain).toList();
        } else if (v instanceof Float || v instanceof Double) {
            return tagged("float", Double.toString(((Number) v).doubleValue()));
        } else if (v instanceof BigDecimal decimal) {
            return tagged("decimal", decimal.toString());
        } else if (v instanceof byte[] bytes) {
            return tagged("binary", HexFormat.of().formatHex(bytes));
        } else if (v instanceof Temporal) {
            return tagged(v instanceof LocalDate ? "date" : "time", v.toString());
        }
        return v;
    }

    static Object tagged(String tag, Object value) {
        return Map.of("$", tag, "value", value);
    }
}

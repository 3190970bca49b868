import io.debezium.embedded.Connect;
import io.debezium.engine.DebeziumEngine;
import io.debezium.engine.RecordChangeEvent;
import io.debezium.engine.format.ChangeEventFormat;
import java.io.BufferedReader;
import java.io.FileReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.header.Header;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.source.SourceRecord;

/**
 * Runs a connector of Debezium and prints its records, one JSON object a line. Standard input has the name of a file of properties for each run, then an
 * empty line that ends it; the end of a run is printed as an empty line. With recorder.quiet among the properties a record is a dot.
 */
public class Recorder {
    static final PrintStream out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
    static final JsonConverter keys = converter(true), values = converter(false);

    public static void main(String[] args) throws Exception {
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String file; (file = in.readLine()) != null;) {
            Properties config = new Properties();
            config.load(new FileReader(file));
            ExecutorService thread = Executors.newSingleThreadExecutor();
            DebeziumEngine<RecordChangeEvent<SourceRecord>> engine = DebeziumEngine.create(ChangeEventFormat.of(Connect.class)).using(config)
                .using((success, message, error) -> { if (!success) System.err.println(message); })
                .notifying(event -> print(event.record(), config.containsKey("recorder.quiet"))).build();
            thread.execute(engine);
            in.readLine();
            try {
                engine.close();
            } catch (IllegalStateException failed) {
                System.err.println(failed);
            }
            thread.shutdown();
            out.println();
        }
    }

    static void print(SourceRecord r, boolean quiet) {
        if (quiet) {
            keys.fromConnectData(r.topic(), r.keySchema(), r.key());
            values.fromConnectData(r.topic(), r.valueSchema(), r.value());
            out.println('.');
            return;
        }
        StringBuilder line = new StringBuilder("{\"topic\":\"").append(r.topic()).append('"');
        line.append(",\"key\":").append(json(keys, r.topic(), r.keySchema(), r.key()));
        line.append(",\"value\":").append(json(values, r.topic(), r.valueSchema(), r.value()));
        line.append(",\"headers\":{");
        String comma = "";
        for (Header h : r.headers()) {
            line.append(comma).append('"').append(h.key()).append("\":").append(json(keys, r.topic(), h.schema(), h.value()));
            comma = ",";
        }
        out.println(line.append("}}"));
    }

    static String json(JsonConverter c, String topic, Schema schema, Object value) {
        byte[] b = c.fromConnectData(topic, schema, value);
        return b == null ? "null" : new String(b, StandardCharsets.UTF_8);
    }

    static JsonConverter converter(boolean key) {
        JsonConverter c = new JsonConverter();
        c.configure(Map.of("schemas.enable", "true"), key);
        return c;
    }
}

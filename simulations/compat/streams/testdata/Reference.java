import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.TestInputTopic;
import org.apache.kafka.streams.TopologyTestDriver;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.state.Stores;
import org.apache.kafka.streams.test.TestRecord;

/**
 * Answers what Kafka Streams makes of records. Reads cases, each a line "case OPERATOR ARGUMENTS", lines "TOPIC KEY VALUE TIMESTAMP" ("-" is null) and a
 * line "end"; writes for each record a line of results "KEY=VALUE@TIMESTAMP", separated by spaces.
 */
public class Reference {
    static KStream<String, String> left, right;

    static Duration ms(String s) { return Duration.ofMillis(Long.parseLong(s)); }

    static KStream<String, String> windowed(KTable<Windowed<String>, String> table, boolean last) {
        if (last) table = table.suppress(Suppressed.untilWindowCloses(Suppressed.BufferConfig.unbounded()));
        return table.toStream((k, v) -> k.key() + "[" + k.window().start() + "," + k.window().end() + "]");
    }

    static KTable<String, String> versioned(StreamsBuilder b, String topic, String history) {
        return b.table(topic, Materialized.<String, String>as(Stores.persistentVersionedKeyValueStore(topic + "-versions", ms(history))));
    }

    static KStream<String, String> sums(KTable<String, String> l) {
        return l.groupBy((k, v) -> org.apache.kafka.streams.KeyValue.pair(Integer.parseInt(v) % 2 == 0 ? "x" : "y", v)).aggregate(() -> "0",
            (k, v, sum) -> "" + (Integer.parseInt(sum) + Integer.parseInt(v)), (k, v, sum) -> "" + (Integer.parseInt(sum) - Integer.parseInt(v))).toStream();
    }

    static KStream<String, String> build(StreamsBuilder b, String[] a) {
        Aggregator<String, String, String> add = (k, v, agg) -> agg + v;
        Initializer<String> none = () -> "";
        Materialized<String, String, org.apache.kafka.streams.state.KeyValueStore<org.apache.kafka.common.utils.Bytes, byte[]>> text = Materialized.with(Serdes.String(), Serdes.String());
        ValueJoiner<String, String, String> pair = (l, r) -> (l == null ? "-" : l) + "+" + (r == null ? "-" : r);
        java.util.function.Function<String, String> refers = v -> v != null && Integer.parseInt(v) % 4 < 3 ? "" + (char) ('a' + Integer.parseInt(v) % 4) : null;
        String operator = a[1];
        boolean last = operator.endsWith("-final");
        if (last) operator = operator.substring(0, operator.length() - "-final".length());
        if (operator.startsWith("tables")) {
            KTable<String, String> l = b.table("left", Materialized.as("l")), r = b.table("right", Materialized.as("r"));
            switch (operator) {
                case "tables-foreign-inner": return l.join(r, refers, pair).toStream();
                case "tables-foreign-left": return l.leftJoin(r, refers, pair).toStream();
                case "tables-inner": return l.join(r, pair).toStream();
                case "tables-left": return l.leftJoin(r, pair).toStream();
                default: return l.outerJoin(r, pair).toStream();
            }
        }
        if (operator.startsWith("table-")) {
            KTable<String, String> l = b.table("left", Materialized.as("l"));
            b.stream("right").foreach((k, v) -> { });
            switch (operator) {
                case "table-group": return sums(l);
                case "table-limit": return l.suppress(Suppressed.untilTimeLimit(ms(a[2]), Suppressed.BufferConfig.unbounded())).toStream();
                case "table-bound": return l.suppress(Suppressed.untilTimeLimit(ms(a[2]), Suppressed.BufferConfig.maxRecords(1).emitEarlyWhenFull())).toStream();
                case "table-filter": return l.filter((k, v) -> Integer.parseInt(v) % 3 != 0).toStream();
                default: return l.mapValues(v -> v + "'").toStream();
            }
        }
        if (operator.equals("versioned-table-outer")) return versioned(b, "left", a[2]).outerJoin(versioned(b, "right", a[2]), pair).toStream();
        if (operator.equals("versioned-table-both")) return versioned(b, "left", a[2]).join(versioned(b, "right", a[2]), pair).toStream();
        if (operator.equals("versioned-table-foreign")) return versioned(b, "left", a[2]).leftJoin(versioned(b, "right", a[2]), refers, pair).toStream();
        left = b.stream("left");
        if (operator.startsWith("versioned")) {
            KTable<String, String> r = versioned(b, "right", a[2]);
            if (operator.endsWith("group")) return sums(r);
            if (operator.endsWith("left")) return left.leftJoin(r, pair);
            KTable<String, String> kept = r.filter((k, v) -> Integer.parseInt(v) % 3 != 0);
            return operator.endsWith("inner") ? left.join(kept, pair) : kept.toStream();
        }
        if (operator.startsWith("global")) {
            GlobalKTable<String, String> r = b.globalTable("right", Materialized.as("r"));
            return operator.equals("global-table-inner") ? left.join(r, (k, v) -> refers.apply(v), pair) : left.leftJoin(r, (k, v) -> refers.apply(v), pair);
        }
        if (operator.startsWith("lookup")) {
            KTable<String, String> r = b.table("right", Materialized.as("r"));
            return operator.equals("lookup-inner") ? left.join(r, pair) : left.leftJoin(r, pair);
        }
        right = b.stream("right");
        KGroupedStream<String, String> g = left.groupByKey();
        switch (operator) {
            case "aggregate": return g.aggregate(none, add, text).toStream();
            case "reduce": return g.reduce((x, y) -> x + "," + y).toStream();
            case "hopping":
                return windowed(g.windowedBy(TimeWindows.ofSizeAndGrace(ms(a[2]), ms(a[4])).advanceBy(ms(a[3]))).aggregate(none, add, Materialized.with(Serdes.String(), Serdes.String())), last);
            case "sliding":
                return windowed(g.windowedBy(SlidingWindows.ofTimeDifferenceAndGrace(ms(a[2]), ms(a[3]))).aggregate(none, add, Materialized.with(Serdes.String(), Serdes.String())), last);
            case "session":
                return windowed(g.windowedBy(SessionWindows.ofInactivityGapAndGrace(ms(a[2]), ms(a[3]))).aggregate(none, add, (k, x, y) -> x + y, Materialized.with(Serdes.String(), Serdes.String())), last);
        }
        JoinWindows w = JoinWindows.ofTimeDifferenceAndGrace(Duration.ZERO, ms(a[4])).before(ms(a[2])).after(ms(a[3]));
        switch (operator) {
            case "join-inner": return left.join(right, pair, w);
            case "join-left": return left.leftJoin(right, pair, w);
            case "join-outer": return left.outerJoin(right, pair, w);
        }
        throw new IllegalArgumentException(operator);
    }

    public static void main(String[] args) throws Exception {
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        Properties p = new Properties();
        p.put("application.id", "reference");
        p.put("bootstrap.servers", "none:1");
        p.put("default.key.serde", Serdes.StringSerde.class.getName());
        p.put("default.value.serde", Serdes.StringSerde.class.getName());
        p.put("statestore.cache.max.bytes", "0");
        p.put("state.dir", args[0]);
        p.put("__emit.interval.ms.kstreams.outer.join.spurious.results.fix__", "0");
        for (String line; (line = in.readLine()) != null; ) {
            StreamsBuilder b = new StreamsBuilder();
            build(b, line.split(" ")).to("out");
            try (TopologyTestDriver d = new TopologyTestDriver(b.build(), p)) {
                TestInputTopic<String, String> l = d.createInputTopic("left", new StringSerializer(), new StringSerializer());
                TestInputTopic<String, String> r = d.createInputTopic("right", new StringSerializer(), new StringSerializer());
                var out = d.createOutputTopic("out", new StringDeserializer(), new StringDeserializer());
                while (!(line = in.readLine()).equals("end")) {
                    String[] f = line.split(" ");
                    (f[0].equals("left") ? l : r).pipeInput(f[1], f[2].equals("-") ? null : f[2], Long.parseLong(f[3]));
                    List<String> got = new ArrayList<>();
                    for (TestRecord<String, String> o : out.readRecordsToList()) got.add(o.key() + "=" + (o.value() == null ? "-" : o.value()) + "@" + o.timestamp());
                    System.out.println(String.join(" ", got));
                }
            }
        }
    }
}

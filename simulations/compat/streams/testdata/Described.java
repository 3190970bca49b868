import java.util.List;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Named;

/** Prints its topology, which has a node of every sort, closes its standard output, and runs until its standard input ends. Arguments: brokers, state directory. */
public class Described {
    public static void main(String[] args) throws Exception {
        Properties p = new Properties();
        p.put("application.id", "described");
        p.put("bootstrap.servers", args[0]);
        p.put("state.dir", args[1]);
        p.put("group.protocol", "streams");
        p.put("default.key.serde", Serdes.StringSerde.class);
        p.put("default.value.serde", Serdes.StringSerde.class);
        StreamsBuilder b = new StreamsBuilder();
        KStream<String, String> in = b.stream(List.of("in", "more"));
        in.filter((key, value) -> value != null, Named.as("has-a-value"))
            .join(b.<String, String>globalTable("names", Materialized.as("all-names")), (key, value) -> key, (value, name) -> name)
            .groupBy((key, name) -> name)
            .count(Materialized.as("counts"))
            .toStream().mapValues(n -> n.toString()).to("out");
        in.foreach((key, value) -> { });
        Topology topology = b.build();
        System.out.print(topology.describe());
        System.out.close();
        try (KafkaStreams streams = new KafkaStreams(topology, p)) {
            streams.start();
            System.in.readAllBytes();
        }
    }
}

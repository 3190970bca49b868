import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Apache Kafka's clients, with the lines of apps_external.go. Arguments: brokers, user, password. */
public class Application {
    static final HexFormat HEX = HexFormat.of();
    static volatile boolean closing;

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> System.out.println("error " + e));
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", args[0],
            "security.protocol", "SASL_SSL",
            "ssl.truststore.type", "PEM",
            "ssl.truststore.location", "secure/ca.pem",
            "sasl.mechanism", "SCRAM-SHA-256",
            "sasl.jaas.config", "org.apache.kafka.common.security.scram.ScramLoginModule required "
                + "username=\"%s\" password=\"%s\";".formatted(args[1], args[2]));
        new Thread(() -> consume(new HashMap<>(settings))).start();
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new ByteArraySerializer())) {
            new BufferedReader(new InputStreamReader(System.in)).lines().forEach(line -> {
                String[] words = line.split(" ");
                var record = new ProducerRecord<>("orders", Integer.parseInt(words[1]), words[2], HEX.parseHex(words[3]));
                producer.send(record, (at, e) -> System.out.println(
                    e == null ? "sent " + words[0] + " " + at.offset() : "failed " + words[0] + " " + e));
            });
        } finally {
            closing = true;
        }
    }

    static void consume(Map<String, Object> settings) {
        settings.put("group.id", "java");
        settings.put("group.protocol", "consumer");
        settings.put("auto.offset.reset", "earliest");
        settings.put("isolation.level", "read_committed");
        try (var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.subscribe(List.of("orders"));
            while (!closing) {
                for (var record : consumer.poll(Duration.ofMillis(300))) {
                    System.out.println("read " + HEX.formatHex(record.value()));
                }
            }
        }
    }
}

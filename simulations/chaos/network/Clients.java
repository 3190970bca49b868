import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Apache Kafka's producer and consumer with their own defaults, as java.go drives them. Arguments: brokers, topic. */
public class Clients {
    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> System.out.println("error " + e));
        new Thread(() -> consume(args[0], args[1])).start();
        try (var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", args[0]), new StringSerializer(), new StringSerializer())) {
            new BufferedReader(new InputStreamReader(System.in)).lines().forEach(line -> {
                String[] words = line.split(" ", 2); // partition, value
                producer.send(new ProducerRecord<>(args[1], Integer.parseInt(words[0]), null, words[1]),
                    (at, e) -> System.out.println(e == null ? "sent " + at.offset() + " " + words[1] : "error " + e));
            });
        } finally {
            System.out.println("flushed");
        }
    }

    static void consume(String brokers, String topic) {
        Map<String, Object> settings = Map.of("bootstrap.servers", brokers, "group.id", "java", "auto.offset.reset", "earliest", "isolation.level", "read_committed");
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (true) {
                consumer.poll(Duration.ofSeconds(1)).forEach(r -> System.out.println("read " + r.value()));
            }
        }
    }
}

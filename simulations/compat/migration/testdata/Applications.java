import java.io.BufferedReader;
import java.io.FileWriter;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.io.Writer;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.errors.NotLeaderOrFollowerException;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.connect.cli.ConnectDistributed;
import org.apache.kafka.connect.runtime.Connect;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler;

/**
 * The applications of a cluster. Arguments: client properties, a directory, Connect's address, and whether the brokers
 * have the group protocols of Kafka 4. It reads "start APPLICATION BROKERS" and "stop APPLICATION", and responds to
 * each with "done" and the number of acknowledged orders. Any unexpected error ends the process.
 */
public class Applications {
    static final Duration POLL = Duration.ofMillis(50);
    static final AtomicLong acknowledged = new AtomicLong();
    static long next;
    static Properties login;
    static String dir, rest;
    static boolean kafka4;

    interface Step { void run() throws Exception; }

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> fail(e));
        login = Utils.loadProps(args[0]);
        dir = args[1];
        rest = args[2];
        kafka4 = Boolean.parseBoolean(args[3]);
        Map<String, Step> stops = new HashMap<>();
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null; System.out.println("done " + acknowledged)) {
            String[] words = line.split(" ");
            if (words[0].equals("stop")) {
                stops.remove(words[1]).run();
                continue;
            }
            login.put("bootstrap.servers", words[2]);
            stops.put(words[1], switch (words[1]) {
                case "producer" -> producer();
                case "billing" -> billing();
                case "totals" -> totals();
                case "workers" -> workers();
                case "sink" -> sink();
                default -> throw new IllegalArgumentException(line);
            });
        }
        Runtime.getRuntime().halt(0);
    }

    static void fail(Throwable e) {
        e.printStackTrace();
        Runtime.getRuntime().halt(1);
    }

    static Properties with(String... pairs) {
        Properties p = new Properties();
        p.putAll(login);
        for (int i = 0; i < pairs.length; i += 2) p.put(pairs[i], pairs[i + 1]);
        return p;
    }

    /** Repeats a step in a thread. The result stops it, and closes the clients. */
    static Step repeat(Step step, AutoCloseable... clients) {
        var stopped = new java.util.concurrent.atomic.AtomicBoolean();
        Thread thread = new Thread(() -> {
            try {
                while (!stopped.get()) step.run();
                for (AutoCloseable client : clients) client.close();
            } catch (Exception e) {
                fail(e);
            }
        });
        thread.start();
        return () -> {
            stopped.set(true);
            thread.join();
        };
    }

    /** Writes the numbers from 0 to the topic orders, with 20 keys. */
    static Step producer() {
        var out = new KafkaProducer<>(with("compression.type", "lz4"), new StringSerializer(), new StringSerializer());
        return repeat(() -> {
            for (int i = 0; i < 5; i++, next++) {
                out.send(new ProducerRecord<>("orders", "k" + next % 20, "" + next), (metadata, e) -> {
                    if (e != null) fail(e);
                    acknowledged.incrementAndGet();
                });
            }
            Thread.sleep(100);
        }, out);
    }

    /** Copies orders to invoices in transactions, and aborts every fifth before it repeats it. */
    static Step billing() {
        var in = new KafkaConsumer<>(with("group.id", "billing", "enable.auto.commit", "false",
            "auto.offset.reset", "earliest", "isolation.level", "read_committed",
            "group.protocol", kafka4 ? "consumer" : "classic"), new StringDeserializer(), new StringDeserializer());
        var out = new KafkaProducer<>(with("transactional.id", "billing-1"), new StringSerializer(),
            new StringSerializer());
        out.initTransactions();
        in.subscribe(List.of("orders"));
        AtomicLong polls = new AtomicLong();
        return repeat(() -> {
            var records = in.poll(POLL);
            if (records.isEmpty()) return;
            out.beginTransaction();
            records.forEach(r -> out.send(new ProducerRecord<>("invoices", r.key(), r.value())));
            out.sendOffsetsToTransaction(records.nextOffsets(), in.groupMetadata());
            if (polls.incrementAndGet() % 5 == 0) {
                out.flush();
                out.abortTransaction();
                records.partitions().forEach(p -> in.seek(p, records.records(p).get(0).offset()));
            } else {
                out.commitTransaction();
            }
            Thread.sleep(300);
        }, out, in);
    }

    /** Counts invoices by their last digit, through a repartition topic, and writes every count to totals. */
    static Step totals() {
        StreamsBuilder b = new StreamsBuilder();
        b.<String, String>stream("invoices").groupBy((key, value) -> value.substring(value.length() - 1)).count()
            .toStream().mapValues(n -> "" + n).to("totals");
        String serde = Serdes.StringSerde.class.getName();
        KafkaStreams streams = new KafkaStreams(b.build(), with("application.id", "totals", "state.dir", dir + "/state",
            "processing.guarantee", "exactly_once_v2", "commit.interval.ms", "500", "statestore.cache.max.bytes", "0",
            "default.key.serde", serde, "default.value.serde", serde, "repartition.purge.interval.ms", "2000",
            "group.protocol", kafka4 ? "streams" : "classic", kafka4 ? "client.id" : "session.timeout.ms", "6000"));
        streams.setUncaughtExceptionHandler(e -> {
            fail(e);
            return StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
        });
        streams.start();
        return streams::close;
    }

    /**
     * Appends orders to the file workers, as a member of a share group. An acknowledgement fails if the partition's
     * leader has changed since the delivery. Those orders are also appended to the file unacknowledged.
     */
    static Step workers() throws Exception {
        var in = new KafkaShareConsumer<>(with("group.id", "workers"), new StringDeserializer(),
            new StringDeserializer());
        in.subscribe(List.of("orders"));
        Writer file = new FileWriter(dir + "/workers", true);
        var unacknowledged = new PrintWriter(new FileWriter(dir + "/unacknowledged", true), true);
        record Position(int partition, long offset) {}
        Map<Position, String> delivered = new HashMap<>();
        // The result of commitSync omits the acknowledgements that the client did not send to a former leader.
        in.setAcknowledgementCommitCallback((partitions, e) -> {
            if (e != null && !(e instanceof NotLeaderOrFollowerException)) fail(e);
            partitions.forEach((p, offsets) -> {
                for (long offset : offsets) {
                    String order = delivered.get(new Position(p.partition(), offset));
                    if (e != null && order != null) unacknowledged.println(order);
                }
            });
        });
        return repeat(() -> {
            for (var r : in.poll(POLL)) {
                file.write(r.value() + "\n");
                delivered.put(new Position(r.partition(), r.offset()), r.value());
            }
            file.flush();
            Thread.sleep(300); // so that a leader change finds records in flight
            in.commitSync();
        }, in, file, unacknowledged);
    }

    /** Runs a Kafka Connect worker. Its connector is in the cluster's topics. */
    static Step sink() {
        String converter = "org.apache.kafka.connect.storage.StringConverter";
        Map<String, String> p = Utils.propsToStringMap(with("group.id", "connect", "listeners", "http://" + rest,
            "key.converter", converter, "value.converter", converter, "offset.flush.interval.ms", "1000",
            "config.storage.topic", "connect-config", "offset.storage.topic", "connect-offset",
            "status.storage.topic", "connect-status", "offset.storage.partitions", "1",
            "status.storage.partitions", "1", "scheduled.rebalance.max.delay.ms", "0",
            "plugin.discovery", "service_load"));
        login.forEach((key, value) -> p.put("consumer." + key, (String) value));
        Connect<?> connect = new ConnectDistributed().startConnect(p);
        return connect::stop;
    }
}

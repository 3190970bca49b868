import java.io.BufferedReader;
import java.io.File;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.util.HashMap;
import java.util.Map;
import kafka.server.KafkaConfig;
import kafka.server.KafkaRaftServer;
import kafka.server.KafkaServer;
import kafka.server.Server;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.Utils;
import org.apache.zookeeper.server.ServerCnxnFactory;
import org.apache.zookeeper.server.ZooKeeperServer;

/**
 * A ZooKeeper, in the directory and on the port of the arguments, and servers of Apache Kafka 3, all in one JVM. Each line that it reads names the properties of a server,
 * which is started if it does not run and stopped if it does; then it says "done".
 */
public class Servers {
    public static void main(String[] args) throws Exception {
        File dir = new File(args[0]);
        ServerCnxnFactory.createFactory(new InetSocketAddress("127.0.0.1", Integer.parseInt(args[1])), 0).startup(new ZooKeeperServer(dir, dir, 2000));
        Map<String, Server> running = new HashMap<>();
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        try {
            for (String file; (file = in.readLine()) != null; System.out.println("done")) {
                Server server = running.remove(file);
                if (server != null) {
                    server.shutdown();
                    continue;
                }
                KafkaConfig config = KafkaConfig.fromProps(Utils.loadProps(file), false);
                server = config.requiresZookeeper() ? new KafkaServer(config, Time.SYSTEM, scala.Option.empty(), config.migrationEnabled()) : new KafkaRaftServer(config, Time.SYSTEM);
                server.startup();
                running.put(file, server);
            }
        } catch (Throwable e) {
            e.printStackTrace();
        }
        Runtime.getRuntime().halt(0);
    }
}

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import org.apache.spark.sql.SparkSession;

/**
 * Runs each line of the input as SQL, writes its result as Parquet into the directory "result", and prints a line with
 * the error, if any. PySpark would listen on ports in the range for outgoing connections.
 */
public class SparkSql {
    public static void main(String[] args) throws Exception {
        var responses = System.out;
        System.setOut(System.err);
        var spark = SparkSession.builder().getOrCreate();
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String statement; (statement = in.readLine()) != null; ) {
            try {
                var result = spark.sql(statement);
                if (statement.startsWith("SELECT")) {
                    result.coalesce(1).write().mode("overwrite").parquet("result");
                }
                responses.println();
            } catch (Exception e) {
                e.printStackTrace();
                responses.println(e.toString().replace('\n', ' '));
            }
        }
        spark.stop();
    }
}

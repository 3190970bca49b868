import java.io.File;
import java.io.PrintWriter;
import org.apache.avro.Conversions;
import org.apache.avro.Schema;
import org.apache.avro.file.DataFileReader;
import org.apache.avro.generic.GenericData;
import org.apache.avro.generic.GenericDatumReader;

/** Writes the records of each Avro file in a directory beside it, as JSON Lines. */
public class ReadAvro {
    public static void main(String[] args) throws Exception {
        GenericData data = new GenericData();
        data.addLogicalTypeConversion(new Conversions.DecimalConversion());
        for (File file : new File(args[0]).listFiles((dir, name) -> name.endsWith(".avro"))) {
            try (var in = new DataFileReader<Object>(file, new GenericDatumReader<>(null, null, data));
                    var out = new PrintWriter(file + ".txt", "UTF-8")) {
                new Schema.Parser().setValidateDefaults(true).parse(in.getMetaString("avro.schema"));
                in.forEach(record -> out.println(data.toString(record)));
            }
        }
    }
}

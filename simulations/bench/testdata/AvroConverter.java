import java.io.IOException;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Map;
import org.apache.avro.LogicalTypes;
import org.apache.avro.io.BinaryDecoder;
import org.apache.avro.io.DecoderFactory;
import org.apache.kafka.connect.data.*;
import org.apache.kafka.connect.errors.DataException;
import org.apache.kafka.connect.storage.Converter;

/**
 * Converts Avro values with a registry's prefix, all of the schema in the setting "schema". It has only the types of
 * order.avsc. Confluent's converter is not on Maven Central, and does more work: it builds a GenericRecord first.
 */
public class AvroConverter implements Converter {
    private static final int PREFIX_BYTES = 5;

    private interface Read {
        Object from(BinaryDecoder in) throws IOException;
    }

    private record Type(SchemaBuilder schema, Read read) {}

    private Type type;
    private BinaryDecoder decoder;

    @Override
    public void configure(Map<String, ?> settings, boolean isKey) {
        type = compile(new org.apache.avro.Schema.Parser().parse((String) settings.get("schema")));
    }

    @Override
    public byte[] fromConnectData(String topic, Schema schema, Object value) {
        throw new UnsupportedOperationException();
    }

    @Override
    public SchemaAndValue toConnectData(String topic, byte[] value) {
        decoder = DecoderFactory.get().binaryDecoder(value, PREFIX_BYTES, value.length - PREFIX_BYTES, decoder);
        try {
            Struct struct = (Struct) type.read.from(decoder);
            return new SchemaAndValue(struct.schema(), struct);
        } catch (IOException e) {
            throw new DataException(e);
        }
    }

    private static Type compile(org.apache.avro.Schema avro) {
        if (avro.getLogicalType() instanceof LogicalTypes.Decimal decimal) {
            return new Type(Decimal.builder(decimal.getScale()),
                    in -> new BigDecimal(new BigInteger(in.readBytes(null).array()), decimal.getScale()));
        } else if (avro.getLogicalType() instanceof LogicalTypes.TimestampMillis) {
            return new Type(Timestamp.builder(), in -> new java.util.Date(in.readLong()));
        } else if (avro.getLogicalType() instanceof LogicalTypes.Date) {
            return new Type(Date.builder(), in -> new java.util.Date(in.readInt() * 86_400_000L));
        }
        return switch (avro.getType()) {
            case BOOLEAN -> new Type(SchemaBuilder.bool(), BinaryDecoder::readBoolean);
            case INT -> new Type(SchemaBuilder.int32(), BinaryDecoder::readInt);
            case LONG -> new Type(SchemaBuilder.int64(), BinaryDecoder::readLong);
            case DOUBLE -> new Type(SchemaBuilder.float64(), BinaryDecoder::readDouble);
            case STRING -> new Type(SchemaBuilder.string(), BinaryDecoder::readString);
            case ENUM -> new Type(SchemaBuilder.string(), in -> avro.getEnumSymbols().get(in.readEnum()));
            case UNION -> optional(compile(avro.getTypes().get(1)));
            case ARRAY -> list(compile(avro.getElementType()));
            case MAP -> map(compile(avro.getValueType()));
            case RECORD -> struct(avro);
            default -> throw new DataException("unsupported type " + avro);
        };
    }

    private static Type optional(Type value) {
        return new Type(value.schema.optional(), in -> in.readIndex() == 0 ? null : value.read.from(in));
    }

    private static Type list(Type element) {
        return new Type(SchemaBuilder.array(element.schema.build()), in -> {
            var list = new ArrayList<>();
            for (long n = in.readArrayStart(); n > 0; n = n > 1 ? n - 1 : in.arrayNext()) {
                list.add(element.read.from(in));
            }
            return list;
        });
    }

    private static Type map(Type value) {
        return new Type(SchemaBuilder.map(Schema.STRING_SCHEMA, value.schema.build()), in -> {
            var map = new HashMap<>();
            for (long n = in.readMapStart(); n > 0; n = n > 1 ? n - 1 : in.mapNext()) {
                map.put(in.readString(), value.read.from(in));
            }
            return map;
        });
    }

    private static Type struct(org.apache.avro.Schema avro) {
        var builder = SchemaBuilder.struct().name(avro.getFullName());
        var reads = new ArrayList<Read>();
        for (var field : avro.getFields()) {
            Type type = compile(field.schema());
            builder.field(field.name(), type.schema.build());
            reads.add(type.read);
        }
        Schema schema = builder.build();
        return new Type(builder, in -> {
            var struct = new Struct(schema);
            for (Field field : schema.fields()) {
                struct.put(field, reads.get(field.index()).from(in));
            }
            return struct;
        });
    }
}

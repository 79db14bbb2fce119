package shop.avro;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Map;
import org.apache.avro.Schema;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.specific.SpecificData;
import org.apache.avro.specific.SpecificDatumReader;
import org.apache.avro.specific.SpecificRecord;
import org.apache.kafka.common.errors.SerializationException;
import org.apache.kafka.common.serialization.Deserializer;

/** Reads the format of {@link AvroSerializer} into the generated class that the schema names. */
public final class AvroDeserializer implements Deserializer<SpecificRecord> {
  private SchemaRegistry registry;

  @Override
  public void configure(Map<String, ?> properties, boolean isKey) {
    registry = new SchemaRegistry(properties);
  }

  @Override
  public SpecificRecord deserialize(String topic, byte[] value) {
    if (value == null) {
      return null;
    }
    var bytes = ByteBuffer.wrap(value);
    if (bytes.remaining() < 1 + Integer.BYTES || bytes.get() != AvroSerializer.MAGIC) {
      throw new SerializationException("A value of " + topic + " has no schema id");
    }
    Schema written = registry.schemaOf(bytes.getInt());
    Class<?> type = SpecificData.get().getClass(written);
    if (type == null) {
      throw new SerializationException("There is no class for " + written.getFullName());
    }
    var decoder =
        DecoderFactory.get().binaryDecoder(value, bytes.position(), bytes.remaining(), null);
    try {
      return new SpecificDatumReader<SpecificRecord>(written, SpecificData.get().getSchema(type))
          .read(null, decoder);
    } catch (IOException e) {
      throw new SerializationException("Cannot decode a value of " + topic, e);
    }
  }
}

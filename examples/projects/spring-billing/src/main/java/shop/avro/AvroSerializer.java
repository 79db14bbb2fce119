package shop.avro;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Map;
import org.apache.avro.io.EncoderFactory;
import org.apache.avro.specific.SpecificDatumWriter;
import org.apache.avro.specific.SpecificRecord;
import org.apache.kafka.common.errors.SerializationException;
import org.apache.kafka.common.serialization.Serializer;

/** Writes a value as a zero byte, the id of its schema in the subject TOPIC-value, and Avro. */
public final class AvroSerializer implements Serializer<Object> {
  static final byte MAGIC = 0;

  private SchemaRegistry registry;

  @Override
  public void configure(Map<String, ?> properties, boolean isKey) {
    registry = new SchemaRegistry(properties);
  }

  @Override
  public byte[] serialize(String topic, Object value) {
    if (value instanceof SpecificRecord record) {
      return encode(topic, record);
    }
    return (byte[]) value; // a tombstone, or a dead letter that could not be decoded
  }

  private byte[] encode(String topic, SpecificRecord value) {
    int id = registry.idOf(topic + "-value", value.getSchema());
    var bytes = new ByteArrayOutputStream();
    bytes.writeBytes(ByteBuffer.allocate(1 + Integer.BYTES).put(MAGIC).putInt(id).array());
    try {
      new SpecificDatumWriter<SpecificRecord>(value.getSchema())
          .write(value, EncoderFactory.get().directBinaryEncoder(bytes, null));
    } catch (IOException e) {
      throw new SerializationException("Cannot encode a value for " + topic, e);
    }
    return bytes.toByteArray();
  }
}

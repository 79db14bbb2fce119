import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.apache.avro.Conversion;
import org.apache.avro.Conversions;
import org.apache.avro.LogicalType;
import org.apache.avro.NameValidator;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericData;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.BinaryDecoder;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.io.Encoder;
import org.apache.avro.io.EncoderFactory;
import org.apache.avro.util.Utf8;

/**
 * Parses schemas, and writes and reads values, with Apache Avro. It reads an array of requests from
 * stdin and writes an array of responses to stdout; apache_test.go defines both.
 */
public final class Compare {
  private static final ObjectMapper JSON = new ObjectMapper();

  private Compare() {}

  public static void main(String[] args) throws IOException {
    ArrayNode responses = JSON.createArrayNode();
    for (JsonNode request : JSON.readTree(System.in)) {
      respond(request, responses.addObject());
    }
    JSON.writeValue(System.out, responses);
  }

  private static void respond(JsonNode request, ObjectNode response) throws IOException {
    Schema schema;
    try {
      // Confluent's registry uses these settings for a new schema.
      Schema.Parser parser =
          new Schema.Parser(NameValidator.STRICT_VALIDATOR).setValidateDefaults(true);
      schema = parser.parse(request.get("schema").textValue());
      response.put("text", schema.toString());
    } catch (RuntimeException | StackOverflowError e) {
      response.put("error", e.toString());
      return;
    }
    ArrayNode results = response.putArray("values");
    for (int i = 0; i < request.path("values").size(); i++) {
      JsonParser json = JSON.createParser(request.get("values").get(i).textValue());
      json.nextToken();
      Object value = datum(schema, json);
      byte[] payload = request.get("payloads").get(i).binaryValue();
      results
          .addObject()
          .put("same", decodesTo(schema, payload, value))
          .put("direct", encode(schema, value, false))
          .put("blocked", encode(schema, value, true));
    }
  }

  private static boolean decodesTo(Schema schema, byte[] payload, Object value) throws IOException {
    BinaryDecoder decoder = DecoderFactory.get().binaryDecoder(payload, null);
    GenericData data = new GenericData().setFastReaderEnabled(false);
    Object got = new GenericDatumReader<>(schema, schema, data).read(null, decoder);
    return decoder.isEnd() && Objects.equals(got, value);
  }

  /** Returns the bytes of a value. If blocked, arrays and maps are split into blocks with sizes. */
  private static byte[] encode(Schema schema, Object value, boolean blocked) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    EncoderFactory factory = new EncoderFactory().configureBlockSize(64);
    Encoder encoder =
        blocked ? factory.blockingBinaryEncoder(out, null) : factory.binaryEncoder(out, null);
    new GenericDatumWriter<>(schema).write(value, encoder);
    encoder.flush();
    return out.toByteArray();
  }

  /** Reads the value at the current token. All its branches are named, and decimals are numbers. */
  private static Object datum(Schema schema, JsonParser json) throws IOException {
    return switch (schema.getType()) {
      case NULL -> null;
      case BOOLEAN -> json.getBooleanValue();
      case INT -> json.getIntValue();
      case LONG -> json.getLongValue();
      case FLOAT -> Float.valueOf(json.getText());
      case DOUBLE -> Double.valueOf(json.getText());
      case STRING -> new Utf8(json.getText());
      case ENUM -> new GenericData.EnumSymbol(schema, json.getText());
      case BYTES, FIXED -> binary(schema, json.getText());
      case ARRAY -> array(schema, json);
      case MAP -> map(schema, json);
      case RECORD -> record(schema, json);
      case UNION -> branch(schema, json);
    };
  }

  private static Object binary(Schema schema, String text) {
    boolean fixed = schema.getType() == Schema.Type.FIXED;
    LogicalType logical = schema.getLogicalType();
    if (logical != null && logical.getName().endsWith("decimal")) {
      Conversion<BigDecimal> conversion =
          logical.getName().equals("decimal")
              ? new Conversions.DecimalConversion()
              : new Conversions.BigDecimalConversion();
      return Conversions.convertToRawType(new BigDecimal(text), schema, logical, conversion);
    }
    byte[] bytes = text.getBytes(StandardCharsets.ISO_8859_1);
    return fixed ? new GenericData.Fixed(schema, bytes) : ByteBuffer.wrap(bytes);
  }

  private static Object array(Schema schema, JsonParser json) throws IOException {
    List<Object> items = new ArrayList<>();
    while (json.nextToken() != JsonToken.END_ARRAY) {
      items.add(datum(schema.getElementType(), json));
    }
    return new GenericData.Array<>(schema, items);
  }

  private static Object map(Schema schema, JsonParser json) throws IOException {
    Map<Utf8, Object> entries = new LinkedHashMap<>();
    for (String key = json.nextFieldName(); key != null; key = json.nextFieldName()) {
      json.nextToken();
      entries.put(new Utf8(key), datum(schema.getValueType(), json));
    }
    return entries;
  }

  private static Object record(Schema schema, JsonParser json) throws IOException {
    GenericData.Record record = new GenericData.Record(schema);
    for (Schema.Field field : schema.getFields()) {
      if (field.hasDefaultValue()) {
        record.put(field.pos(), new GenericData().getDefaultValue(field));
      }
    }
    for (String name = json.nextFieldName(); name != null; name = json.nextFieldName()) {
      json.nextToken();
      record.put(name, datum(schema.getField(name).schema(), json));
    }
    return record;
  }

  private static Object branch(Schema schema, JsonParser json) throws IOException {
    if (json.currentToken() == JsonToken.VALUE_NULL) {
      return null;
    }
    Schema branch = schema.getTypes().get(schema.getIndexNamed(json.nextFieldName()));
    json.nextToken();
    Object value = datum(branch, json);
    json.nextToken();
    return value;
  }
}

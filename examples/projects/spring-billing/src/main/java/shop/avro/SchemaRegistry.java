package shop.avro;

import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.avro.Schema;
import org.springframework.http.MediaType;
import org.springframework.web.client.RestClient;

/** A client of a schema registry. It asks only once for each id and for each schema. */
final class SchemaRegistry {
  private record Version(String subject, Schema schema) {}

  private record IdBody(int id) {}

  private record SchemaBody(String schema) {}

  private final Map<Version, Integer> ids = new ConcurrentHashMap<>();
  private final Map<Integer, Schema> schemas = new ConcurrentHashMap<>();
  private final RestClient http;

  /** Creates a client for the property schema.registry.url of a producer or a consumer. */
  SchemaRegistry(Map<String, ?> properties) {
    Object url = properties.get("schema.registry.url");
    http =
        RestClient.create(Objects.requireNonNull(url, "schema.registry.url is not set").toString());
  }

  /** Returns the id of a schema, and registers it if the subject does not have it. */
  int idOf(String subject, Schema schema) {
    return ids.computeIfAbsent(new Version(subject, schema), this::register);
  }

  /** Returns the schema with an id. */
  Schema schemaOf(int id) {
    return schemas.computeIfAbsent(id, this::fetch);
  }

  private int register(Version version) {
    return http.post()
        .uri("/subjects/{subject}/versions", version.subject())
        .contentType(MediaType.APPLICATION_JSON)
        .body(new SchemaBody(version.schema().toString()))
        .retrieve()
        .requiredBody(IdBody.class)
        .id();
  }

  private Schema fetch(int id) {
    SchemaBody body =
        http.get().uri("/schemas/ids/{id}", id).retrieve().requiredBody(SchemaBody.class);
    return new Schema.Parser().parse(body.schema());
  }
}

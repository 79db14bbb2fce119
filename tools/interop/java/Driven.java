import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** Executes the commands that ../internal/driver describes. */
public class Driven {
  static final Duration POLL_TIME = Duration.ofMillis(100);
  private static final Pattern SETTING = Pattern.compile("\"(\\w+)\":\"?([^\",}]*)");
  private static final Pattern OPTION = Pattern.compile("([^;=]+)=([^;]*)");

  TopicPartition input;
  private final DrivenAdmin admin = new DrivenAdmin();
  final Map<String, String> settings = new HashMap<>();
  private KafkaProducer<byte[], byte[]> producer;
  private AtomicInteger pendingWrites;
  private KafkaConsumer<byte[], byte[]> consumer;

  public static void main(String[] args) throws Exception {
    new Driven().run();
  }

  void run() throws Exception {
    var lines = new BufferedReader(new InputStreamReader(System.in));
    for (String line = lines.readLine(); line != null; line = lines.readLine()) {
      try {
        execute(line.split(" "));
      } catch (KafkaException | IllegalStateException | ExecutionException error) {
        System.out.println("error " + error.toString().replace('\n', ' '));
      }
      System.out.println("done");
    }
  }

  void execute(String[] words) throws Exception {
    var args = List.of(words).subList(1, words.length);
    switch (words[0]) {
      case "settings" -> readSettings(words[1]);
      case "begin" -> producer.beginTransaction();
      case "commit-transaction" -> {
        sendOffsets(args);
        producer.commitTransaction();
      }
      case "send-offset" -> sendOffsets(args);
      case "abort" -> producer.abortTransaction();
      case "producer" -> openProducer(words[1], words[2]);
      case "send" -> send(Long.parseLong(words[1]), List.of(words).subList(2, words.length));
      case "send-records" -> sendRecords(args);
      case "write" -> write(words[1]);
      case "pending" -> System.out.println("result " + pendingWrites.get());
      case "close-producer" -> producer.close();
      case "consumer" -> {
        openConsumer(consumerConfig(words[1], words[3]), words[2], words[4]);
        subscribe(words[2], Long.parseLong(words[5]));
      }
      case "poll" -> consumer.poll(POLL_TIME).forEach(r -> print(r, 0));
      case "assigned" -> System.out.println("result " + consumer.assignment().size());
      case "commit" -> consumer.commitSync();
      case "seek" -> seek(args);
      case "pause" -> consumer.pause(consumer.assignment());
      case "resume" -> consumer.resume(consumer.assignment());
      case "close-consumer" -> consumer.close();
      default -> admin.execute(words);
    }
  }

  /** Reads a flat JSON object whose strings have no punctuation of JSON. */
  private void readSettings(String text) {
    settings.clear();
    SETTING.matcher(text).results().forEach(m -> settings.put(m.group(1), m.group(2)));
    int partition = Integer.parseInt(settings.getOrDefault("inputPartition", "0"));
    input = new TopicPartition(settings.get("input"), partition);
  }

  @SuppressWarnings("removal") // the constructor of ConsumerGroupMetadata
  private void sendOffsets(List<String> words) {
    var offsets = new HashMap<TopicPartition, OffsetAndMetadata>();
    for (int partition = 0; partition < words.size(); partition++) {
      long next = Long.parseLong(words.get(partition));
      if (next >= 0) {
        offsets.put(new TopicPartition(input.topic(), partition), new OffsetAndMetadata(next));
      }
    }
    if (offsets.isEmpty()) {
      return;
    }
    var group = consumer.groupMetadata();
    if (settings.containsKey("noGeneration")) {
      group = new ConsumerGroupMetadata(group.groupId());
    }
    producer.sendOffsetsToTransaction(offsets, group);
  }

  private void seek(List<String> offsets) {
    for (int partition = 0; partition < offsets.size(); partition++) {
      long offset = Long.parseLong(offsets.get(partition));
      consumer.seek(new TopicPartition(input.topic(), partition), offset);
    }
  }

  void print(ConsumerRecord<byte[], byte[]> r, int deliveries) {
    String line = "got " + r.partition() + " " + r.offset();
    if (settings.containsKey("contents")) {
      line += " " + deliveries + " " + r.timestamp() + field(r.key()) + field(r.value());
      for (var header : r.headers()) {
        line += field(header.key().getBytes()) + field(header.value());
      }
    }
    System.out.println(line);
  }

  private static String field(byte[] bytes) {
    return "," + (bytes == null ? "-" : HexFormat.of().formatHex(bytes));
  }

  private static byte[] bytes(String field) {
    return field.equals("-") ? null : HexFormat.of().parseHex(field);
  }

  Map<String, Object> consumerConfig(String bootstrap, String group) {
    var config = new HashMap<>(Cells.login());
    config.put("bootstrap.servers", bootstrap);
    config.put("group.id", group);
    tune(config, "fetch.max.wait.ms", 100);
    config.put("key.deserializer", ByteArrayDeserializer.class);
    config.put("value.deserializer", ByteArrayDeserializer.class);
    return config;
  }

  /** Sets a property, unless the library keeps its defaults. */
  private void tune(Map<String, Object> config, String name, Object value) {
    if (!settings.containsKey("defaults")) {
      config.put(name, value);
    }
  }

  private void addOptions(Map<String, Object> config) {
    var options = OPTION.matcher(settings.getOrDefault("options", ""));
    options.results().forEach(m -> config.put(m.group(1), m.group(2)));
  }

  private void openProducer(String bootstrap, String idempotent) {
    var config = new HashMap<>(Cells.login());
    config.put("bootstrap.servers", bootstrap);
    config.put("enable.idempotence", idempotent);
    config.put("compression.type", settings.getOrDefault("compression", "none"));
    config.put("acks", settings.getOrDefault("acks", "all"));
    if (!settings.containsKey("safest")) {
      tune(config, "request.timeout.ms", 8000);
      tune(config, "delivery.timeout.ms", 10000);
    }
    if (settings.containsKey("deliveryMillis")) {
      int millis = Integer.parseInt(settings.get("deliveryMillis"));
      config.put("request.timeout.ms", millis / 2);
      config.put("delivery.timeout.ms", millis);
    }
    if (settings.containsKey("commitMillis")) {
      config.put("max.block.ms", settings.get("commitMillis"));
    }
    String id = settings.get("transactionalId");
    if (id != null) {
      config.put("transactional.id", id);
      tune(config, "transaction.timeout.ms", settings.get("transactionMillis"));
    }
    addOptions(config);
    pendingWrites = new AtomicInteger();
    producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer());
    if (id != null) {
      producer.initTransactions();
    }
  }

  private record Result(String value, Exception error) {}

  private ProducerRecord<byte[], byte[]> recordOf(String value) {
    int partition = value.charAt(value.length() - 1) % Integer.parseInt(settings.get("partitions"));
    return new ProducerRecord<>(settings.get("topic"), partition, "k".getBytes(), value.getBytes());
  }

  private void write(String value) {
    var pending = pendingWrites;
    producer.send(
        recordOf(value),
        (at, error) -> {
          if (error != null) {
            System.err.println(error);
          }
          pending.decrementAndGet();
        });
    pending.incrementAndGet(); // a send that throws has no callback
  }

  private void send(long pause, List<String> values) throws InterruptedException {
    var results = new LinkedBlockingQueue<Result>();
    int pending = 0;
    try {
      for (String value : values) {
        producer.send(recordOf(value), (at, error) -> results.add(new Result(value, error)));
        pending++;
        Thread.sleep(pause);
      }
    } finally { // if a send throws, the earlier ones still have results
      boolean failFast = settings.containsKey("failFast");
      if (!failFast) {
        producer.flush();
      }
      for (; pending > 0; pending--) {
        var result = results.take();
        report(result.value(), result.error());
        if (result.error() != null && failFast) {
          break;
        }
      }
    }
  }

  private void sendRecords(List<String> words) {
    String topic = settings.get("topic");
    for (String word : words) {
      String[] fields = word.split(",", -1);
      int partition = Integer.parseInt(fields[0]);
      long time = Long.parseLong(fields[1]);
      var record = new ProducerRecord<>(topic, partition, time, bytes(fields[2]), bytes(fields[3]));
      for (int i = 4; i < fields.length; i += 2) {
        record.headers().add(new String(bytes(fields[i])), bytes(fields[i + 1]));
      }
      producer.send(record, (at, error) -> report(word, error));
    }
    producer.flush();
  }

  private static void report(String value, Exception error) {
    if (error != null) {
      System.err.println(error);
    }
    System.out.println((error == null ? "acked " : "failed ") + value);
  }

  private void openConsumer(Map<String, Object> config, String kind, String reset) {
    config.put("auto.offset.reset", reset);
    config.put("enable.auto.commit", "auto".equals(settings.get("commits")));
    if (settings.containsKey("safest") || settings.containsKey("committed")) {
      config.put("isolation.level", "read_committed");
    }
    if (settings.containsKey("fetchBytes")) {
      config.put("max.partition.fetch.bytes", settings.get("fetchBytes"));
    }
    if (settings.containsKey("oneByOne")) {
      config.put("max.poll.records", 1);
    }
    switch (kind) {
      case "assign" -> config.remove("group.id");
      case "consumer" -> config.put("group.protocol", "consumer");
      default -> {
        tune(config, "heartbeat.interval.ms", 500);
        tune(config, "session.timeout.ms", settings.get("sessionMillis"));
      }
    }
    addOptions(config);
    consumer = new KafkaConsumer<>(config);
  }

  private void subscribe(String kind, long offset) {
    var listener =
        new ConsumerRebalanceListener() {
          @Override
          public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
            if ("revoke".equals(settings.get("commits"))) {
              consumer.commitSync();
            }
          }

          @Override
          public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
            if (offset >= 0) {
              partitions.forEach(partition -> consumer.seek(partition, offset));
            }
          }
        };
    if (kind.equals("assign")) {
      consumer.assign(List.of(input));
      listener.onPartitionsAssigned(List.of(input));
    } else if (input.topic().startsWith("^")) {
      consumer.subscribe(Pattern.compile(input.topic()));
    } else {
      consumer.subscribe(List.of(input.topic()), listener);
    }
  }
}

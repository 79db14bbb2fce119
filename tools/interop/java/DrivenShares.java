import java.util.List;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;

/** Adds share groups and Java's own scenarios to Driven, for the newest client. */
public final class DrivenShares extends Driven {
  private KafkaShareConsumer<byte[], byte[]> worker;
  private ConsumerRecords<byte[], byte[]> polled;

  public static void main(String[] args) throws Exception {
    new DrivenShares().run();
  }

  @Override
  void execute(String[] words) throws Exception {
    if (worker != null) {
      work(words);
    } else if (words[0].equals("scenario")) {
      play(words[1], new Cells(words[2], words[3]));
    } else if (words[0].equals("consumer") && words[2].equals("share")) {
      var config = consumerConfig(words[1], words[3]);
      if (settings.containsKey("explicitAcks")) {
        config.put("share.acknowledgement.mode", "explicit");
      }
      worker = new KafkaShareConsumer<>(config);
      worker.subscribe(List.of(input.topic()));
    } else {
      super.execute(words);
    }
  }

  private static void play(String scenario, Cells cells) throws Exception {
    switch (scenario) {
      case "admin" -> System.out.println("result " + AdminCell.play(cells));
      case "static" -> System.out.println("result " + new GroupCell(cells).restart());
      case "regex" -> System.out.println("result " + new GroupCell(cells).regex());
      default -> throw new IllegalArgumentException("unknown scenario: " + scenario);
    }
  }

  private void work(String[] words) {
    switch (words[0]) {
      case "poll" -> {
        polled = worker.poll(POLL_TIME);
        polled.forEach(r -> print(r, r.deliveryCount().orElseThrow()));
      }
      case "acknowledge" -> {
        var types = List.of(words).listIterator(1);
        polled.forEach(r -> worker.acknowledge(r, AcknowledgeType.valueOf(types.next())));
      }
      case "commit" -> {
        for (var error : worker.commitSync().values()) {
          if (error.isPresent()) {
            throw error.get();
          }
        }
      }
      case "close-consumer" -> {
        worker.close();
        worker = null;
      }
      default -> throw new IllegalArgumentException("unknown command: " + words[0]);
    }
  }
}

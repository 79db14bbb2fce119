import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;

/** Executes the commands of the admin client. */
final class DrivenAdmin {
  private Admin admin;

  void execute(String[] words) throws Exception {
    switch (words[0]) {
      case "admin" -> admin = Admin.create(new Cells(words[1], "").config());
      case "create-topic" -> {
        var topic = new NewTopic(words[1], Integer.parseInt(words[2]), (short) 1);
        admin.createTopics(List.of(topic)).all().get();
      }
      case "topics" -> print(String.join(" ", admin.listTopics().names().get()));
      case "end-offset" -> {
        var listed = admin.listOffsets(Map.of(partition(words), OffsetSpec.latest()));
        print(listed.partitionResult(partition(words)).get().offset());
      }
      case "group-offset" -> {
        var listed = admin.listConsumerGroupOffsets(words[3]).partitionsToOffsetAndMetadata();
        var committed = listed.get().get(partition(words));
        print(committed == null ? -1 : committed.offset());
      }
      case "configure-group" -> {
        var type = ConfigResource.Type.valueOf("GROUP"); // old versions lack the constant
        var group = new ConfigResource(type, words[1]);
        var set = new AlterConfigOp(new ConfigEntry(words[2], words[3]), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(group, List.of(set))).all().get();
      }
      case "close-admin" -> admin.close();
      default -> throw new IllegalArgumentException("unknown command: " + words[0]);
    }
  }

  private static TopicPartition partition(String[] words) {
    return new TopicPartition(words[1], Integer.parseInt(words[2]));
  }

  private static void print(Object result) {
    System.out.println("result " + result);
  }
}

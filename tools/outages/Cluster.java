import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalTime;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.TopicPartitionInfo;

/** Three broker processes, of which one fails. */
final class Cluster implements AutoCloseable {
  static final int VICTIM = 3;
  static final int PORTS = 6;
  static final String OFFSETS = "__consumer_offsets";
  static final String TRANSACTIONS = "__transaction_state";
  private static final Duration STEP_TIMEOUT = Duration.ofMinutes(10);

  /** The arguments of node.sh. */
  record Config(String script, String program, Path dir, int port, int replicas, int minInSync) {}

  final Config config;
  final String bootstrap;
  private final Admin admin;
  private final Process[] brokers = new Process[3];

  Cluster(Config config) throws IOException {
    this.config = config;
    for (int i = 0; i < PORTS; i++) { // fail rather than talk to another cluster
      new ServerSocket(config.port + i, 1, InetAddress.getLoopbackAddress()).close();
    }
    Files.createDirectories(config.dir);
    bootstrap = "127.0.0.1:" + config.port + ",127.0.0.1:" + (config.port + 1);
    admin =
        Admin.create(
            Map.of(
                "bootstrap.servers",
                bootstrap,
                "retry.backoff.ms",
                "500",
                "reconnect.backoff.ms",
                "500"));
  }

  void start(int id) throws IOException {
    var command =
        Stream.of(
            config.script,
            config.program,
            config.dir,
            id,
            config.port,
            config.replicas,
            config.minInSync);
    brokers[id - 1] =
        new ProcessBuilder(command.map(Object::toString).toList())
            .redirectErrorStream(true)
            .redirectOutput(Redirect.appendTo(config.dir.resolve(id + ".log").toFile()))
            .start();
  }

  /** Ends the victim with SIGTERM or SIGKILL, and waits until clients no longer find it. */
  void endVictim(boolean cleanly) throws Exception {
    Process victim = brokers[VICTIM - 1];
    if (cleanly) {
      victim.destroy();
    } else {
      victim.destroyForcibly();
    }
    if (!victim.waitFor(STEP_TIMEOUT.toSeconds(), TimeUnit.SECONDS)) {
      throw new IllegalStateException("broker " + VICTIM + " does not stop");
    }
    brokers[VICTIM - 1] = null;
    awaitBrokers(List.of(1, 2));
  }

  void removeVictimsDisk() throws IOException {
    Files.move(config.dir.resolve(VICTIM + "/log"), config.dir.resolve("old-disk"));
  }

  void awaitBrokers(List<Integer> ids) throws Exception {
    await(
        "brokers " + ids,
        () ->
            admin.describeCluster().nodes().get().stream()
                .map(Node::id)
                .sorted()
                .toList()
                .equals(ids));
  }

  /** Creates a topic with one partition. */
  void createTopic(String name, List<Integer> replicas, int minInSync) throws Exception {
    var topic =
        new NewTopic(name, Map.of(0, replicas))
            .configs(Map.of("min.insync.replicas", "" + minInSync));
    await(
        "topic " + name,
        () -> {
          if (!admin.listTopics().names().get().contains(name)) {
            admin.createTopics(List.of(topic)).all().get();
          }
          return true;
        });
  }

  List<TopicPartitionInfo> partitions(String topic) throws Exception {
    return admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).partitions();
  }

  /** Reports whether all replicas are in sync and the first ones lead. If not, it elects them. */
  boolean restoreLeaders(List<String> topics) throws Exception {
    boolean restored = true;
    for (var topic : admin.describeTopics(topics).allTopicNames().get().values()) {
      for (var p : topic.partitions()) {
        if (p.leader() == null || p.isr().size() != config.replicas) {
          restored = false;
        } else if (p.leader().id() != p.replicas().get(0).id()) {
          admin
              .electLeaders(
                  ElectionType.PREFERRED, Set.of(new TopicPartition(topic.name(), p.partition())))
              .all()
              .get();
          restored = false;
        }
      }
    }
    return restored;
  }

  /** Polls a condition until it holds. Errors of the client count as false. */
  void await(String what, Callable<Boolean> condition) throws Exception {
    Exception last = null;
    for (var end = Instant.now().plus(STEP_TIMEOUT);
        Instant.now().isBefore(end);
        Thread.sleep(1000)) {
      checkRunning();
      try {
        if (condition.call()) {
          return;
        }
      } catch (ExecutionException | KafkaException e) {
        last = e;
      }
    }
    throw new IllegalStateException("timed out waiting for " + what, last);
  }

  /** Throws if a broker has ended by itself. */
  void checkRunning() {
    for (int i = 0; i < brokers.length; i++) {
      if (brokers[i] != null && !brokers[i].isAlive()) {
        throw new IllegalStateException("broker " + (i + 1) + " has ended; see " + config.dir);
      }
    }
  }

  void log(String message) {
    System.out.printf(
        "%tT %d/%d %s%n", LocalTime.now(), config.replicas, config.minInSync, message);
  }

  @Override
  public void close() {
    admin.close(Duration.ZERO);
    for (Process broker : brokers) {
      if (broker != null) {
        broker.destroyForcibly().onExit().join();
      }
    }
  }
}

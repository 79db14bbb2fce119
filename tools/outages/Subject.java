import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.utils.Utils;

/** A topic, a group and a transactional id in whose partitions the victim has the same role. */
final class Subject {
  /** One attempt at an operation. It throws if the operation fails. */
  interface Probe {
    void run() throws Exception;
  }

  final String role; // "leader" or "follower"
  final String topic;
  private final Clients clients;
  private final String intactTopic; // remembers the epoch of a coordinator that has lost its disk
  private final String group;
  private final String intactGroup; // remembers the epoch of a leader that has lost its disk
  private final String transactionalId;
  private String oldRecord;
  private String newRecord;
  private int oldEpoch;

  Subject(Cluster cluster, String role) throws Exception {
    this.role = role;
    clients = new Clients(cluster.bootstrap);
    topic = "victim-is-" + role;
    intactTopic = "intact-" + role;
    boolean leads = role.equals("leader");
    var replicas = leads ? List.of(Cluster.VICTIM, 1, 2) : List.of(2, Cluster.VICTIM, 1);
    cluster.createTopic(
        topic, replicas.subList(0, cluster.config.replicas()), cluster.config.minInSync());
    cluster.createTopic(intactTopic, List.of(1), 1);
    Predicate<List<Integer>> hasRole =
        ids -> ids.contains(Cluster.VICTIM) && leads == (ids.get(0) == Cluster.VICTIM);
    group = findKey(cluster, Cluster.OFFSETS, topic, hasRole);
    transactionalId = findKey(cluster, Cluster.TRANSACTIONS, topic, hasRole);
    intactGroup =
        findKey(cluster, Cluster.OFFSETS, intactTopic, ids -> ids.get(0) != Cluster.VICTIM);
  }

  /** Returns a key that belongs to a partition of an internal topic whose replicas fit. */
  private static String findKey(
      Cluster cluster, String topic, String prefix, Predicate<List<Integer>> fits)
      throws Exception {
    var partitions = cluster.partitions(topic);
    int partition =
        partitions.stream()
            .filter(p -> fits.test(p.replicas().stream().map(Node::id).toList()))
            .findFirst()
            .orElseThrow(
                () -> new IllegalStateException("no partition fits " + prefix + ": " + partitions))
            .partition();
    return IntStream.iterate(0, i -> i + 1)
        .mapToObj(i -> prefix + "-" + i)
        .filter(key -> Utils.abs(key.hashCode()) % partitions.size() == partition)
        .findFirst()
        .orElseThrow();
  }

  /** Runs each operation on the healthy cluster, and leaves a record and an offset for later. */
  void prepare() throws Exception {
    oldRecord = clients.write(topic);
    oldEpoch = epochOf(oldRecord);
    clients.commitOffset(group, topic);
    clients.transact(transactionalId, List.of(topic, intactTopic));
    clients.consume(intactGroup, topic, oldRecord, true);
  }

  /** Returns the probes by name. They can run concurrently. */
  Map<String, Probe> probes(boolean emptyDisk) {
    var probes = new LinkedHashMap<String, Probe>();
    probes.put("write", () -> clients.write(topic));
    probes.put("read", () -> clients.read(topic, oldRecord, "read_uncommitted"));
    probes.put("offsets", () -> clients.commitOffset(group, topic));
    probes.put("transaction", () -> clients.transact(transactionalId, List.of(topic, intactTopic)));
    if (emptyDisk) {
      probes.put("epoch", this::checkEpoch);
      probes.put("group", () -> clients.consume(intactGroup, topic, newRecord(), false));
    }
    return probes;
  }

  private void checkEpoch() throws Exception {
    int epoch = epochOf(newRecord());
    if (epoch < oldEpoch || epoch == oldEpoch && role.equals("leader")) {
      throw new KafkaException("leader epoch " + epoch + " follows " + oldEpoch);
    }
  }

  /** Writes one record for all attempts, so that a consumer which skips it cannot pass later. */
  private synchronized String newRecord() throws Exception {
    if (newRecord == null) {
      newRecord = clients.write(topic);
    }
    return newRecord;
  }

  private int epochOf(String value) {
    return clients.read(topic, value, "read_uncommitted").leaderEpoch().orElseThrow();
  }
}

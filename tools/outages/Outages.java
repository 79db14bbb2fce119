import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.apache.kafka.common.KafkaException;

/** Takes clusters through the outages, and writes results.tsv for each. run.sh starts it. */
public final class Outages {
  private static final String YES = "yes";
  private static final int ROUNDS_FOR_NO = 3;
  private static final int MAX_ROUNDS = 20;
  private static final List<Integer> ALL = List.of(1, 2, 3);
  private static final List<Integer> SURVIVORS = List.of(1, 2);
  private static final ExecutorService THREADS = Executors.newCachedThreadPool();

  private final Cluster cluster;
  private final Clients clients;
  private final List<Subject> subjects = new ArrayList<>();
  private final List<String> lines = new ArrayList<>();

  private Outages(Cluster cluster) {
    this.cluster = cluster;
    clients = new Clients(cluster.bootstrap);
  }

  /** The arguments are NODE.SH PROGRAM DIR PORT JOBS REPLICAS/MINISR... */
  public static void main(String[] args) throws Exception {
    Runtime.getRuntime()
        .addShutdownHook(
            new Thread(() ->
                ProcessHandle.current().descendants().forEach(ProcessHandle::destroyForcibly)));
    var runs = new ArrayList<Callable<Boolean>>();
    for (String name : List.of(args).subList(5, args.length)) {
      String[] counts = name.split("/");
      var dir = Path.of(args[2], name.replace('/', '-'));
      int port = Integer.parseInt(args[3]) + Cluster.PORTS * runs.size();
      var config =
          new Cluster.Config(
              args[0],
              args[1],
              dir,
              port,
              Integer.parseInt(counts[0]),
              Integer.parseInt(counts[1]));
      runs.add(() -> runCluster(config));
    }
    boolean complete = true;
    for (var run : Executors.newFixedThreadPool(Integer.parseInt(args[4])).invokeAll(runs)) {
      complete &= run.get();
    }
    System.exit(complete ? 0 : 1);
  }

  private static boolean runCluster(Cluster.Config config) {
    try (var cluster = new Cluster(config)) {
      Files.write(config.dir().resolve("results.tsv"), new Outages(cluster).run());
      return true;
    } catch (Exception e) {
      new Exception("no result for " + config.dir(), e).printStackTrace(System.out);
      return false;
    }
  }

  private List<String> run() throws Exception {
    setUp();
    prepare();
    cluster.endVictim(true);
    probe("stopped");

    cluster.start(Cluster.VICTIM);
    cluster.awaitBrokers(ALL);
    prepare();
    cluster.endVictim(false);
    probe("killed");

    cluster.removeVictimsDisk();
    cluster.start(Cluster.VICTIM);
    cluster.awaitBrokers(ALL);
    probe("empty");
    return lines;
  }

  private void setUp() throws Exception {
    for (int id : ALL) {
      cluster.start(id);
    }
    cluster.awaitBrokers(ALL);
    cluster.log("started");
    for (int id : SURVIVORS) {
      cluster.createTopic("control-" + id, List.of(id), 1);
    }
    awaitSuccess(
        "the internal topics",
        () -> {
          clients.commitOffset("first", "control-1");
          clients.transact("first", List.of("control-1"));
        });
    subjects.add(new Subject(cluster, "leader"));
    if (cluster.config.replicas() > 1) {
      subjects.add(new Subject(cluster, "follower"));
    }
  }

  /** Gives the victim its roles, and requires that all operations work before the outage. */
  private void prepare() throws Exception {
    var topics = new ArrayList<>(List.of(Cluster.OFFSETS, Cluster.TRANSACTIONS));
    subjects.forEach(subject -> topics.add(subject.topic));
    cluster.await("the preferred leaders", () -> cluster.restoreLeaders(topics));
    for (var subject : subjects) {
      awaitSuccess("the operations on " + subject.topic, subject::prepare);
    }
    cluster.await("the preferred leaders", () -> cluster.restoreLeaders(topics));
    cluster.log("healthy");
  }

  private void awaitSuccess(String what, Subject.Probe probe) throws Exception {
    cluster.await(
        what,
        () -> {
          probe.run();
          return true;
        });
  }

  /** Repeats each probe until it succeeds, or has failed in enough rounds with a good control. */
  private void probe(String outage) throws Exception {
    var pending = new LinkedHashMap<String, Subject.Probe>();
    for (var subject : subjects) {
      subject
          .probes(outage.equals("empty"))
          .forEach((name, probe) -> pending.put(subject.role + "\t" + name, probe));
    }
    var results = new LinkedHashMap<String, String>();
    int rounds = 0;
    for (int counted = 0; counted < ROUNDS_FOR_NO && !pending.isEmpty(); ) {
      if (++rounds > MAX_ROUNDS) {
        throw new IllegalStateException(
            outage + ": the control is too slow to judge " + pending.keySet());
      }
      if (round(pending, results)) {
        counted++;
      }
    }
    cluster.log(
        "%s: %d of %d probes fail in round %d"
            .formatted(outage, pending.size(), results.size(), rounds));
    String row = cluster.config.replicas() + "\t" + cluster.config.minInSync() + "\t" + outage;
    results.forEach((key, result) -> lines.add(row + "\t" + key + "\t" + result));
  }

  /** Runs the pending probes once, removes those that succeed, and returns the control's result. */
  private boolean round(Map<String, Subject.Probe> pending, Map<String, String> results)
      throws Exception {
    var end = Instant.now().plusMillis(Clients.TIMEOUT_MS);
    var attempts = new LinkedHashMap<String, Future<String>>();
    pending.forEach((key, probe) -> attempts.put(key, THREADS.submit(() -> attempt(probe))));
    boolean healthy = control();
    for (var attempt : attempts.entrySet()) {
      results.put(attempt.getKey(), attempt.getValue().get());
    }
    pending.keySet().removeIf(key -> results.get(key).equals(YES));
    cluster.checkRunning();
    if (!pending.isEmpty()) { // quick errors get as much time to pass as timeouts
      Thread.sleep(Math.max(0, Duration.between(Instant.now(), end).toMillis()));
    }
    return healthy;
  }

  /** Reports whether a write and a read on each survivor, together, fit into one timeout. */
  private boolean control() throws Exception {
    var end = Instant.now().plusMillis(Clients.TIMEOUT_MS);
    for (int id : SURVIVORS) {
      String topic = "control-" + id;
      String result = attempt(() -> clients.read(topic, clients.write(topic), "read_uncommitted"));
      if (!result.equals(YES) || Instant.now().isAfter(end)) {
        cluster.log("the control is slow or fails, so this round does not count");
        return false;
      }
    }
    return true;
  }

  /** Returns "yes", or "no" with the client's error. */
  private static String attempt(Subject.Probe probe) throws Exception {
    try {
      probe.run();
      return YES;
    } catch (ExecutionException | KafkaException e) {
      Throwable error = e instanceof ExecutionException ? e.getCause() : e;
      String kind =
          error.getClass() == KafkaException.class ? "" : error.getClass().getSimpleName() + ": ";
      return "no\t" + (kind + error.getMessage()).replaceAll("\\s+", " ");
    }
  }
}

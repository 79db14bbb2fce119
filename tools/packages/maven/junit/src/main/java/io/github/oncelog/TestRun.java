package io.github.oncelog;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArraySet;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.opentest4j.TestAbortedException;

/** When a test or a container of tests began, and which brokers it uses. Only tests call {@link #begin} and {@link #end}. */
final class TestRun {
    private static final ExtensionContext.Namespace NAMESPACE = ExtensionContext.Namespace.create(TestRun.class);
    private static final long NONE = Long.MAX_VALUE;

    private final String id;
    private final TestRun parent; // null for the root
    private final Set<Broker> used = new CopyOnWriteArraySet<>();

    /** When the set-up of this container's next test began. */
    private final AtomicLong setUpMillis = new AtomicLong(NONE);

    private volatile long startMillis = System.currentTimeMillis();
    private volatile boolean running;
    private volatile boolean explained;
    private volatile RuntimeException brokerMissing;

    private TestRun(String id, TestRun parent) {
        this.id = id;
        this.parent = parent;
    }

    static TestRun of(ExtensionContext context) {
        TestRun parent = context.getParent().map(TestRun::of).orElse(null);
        return context.getStore(NAMESPACE).getOrComputeIfAbsent(context.getUniqueId(), id -> new TestRun(id, parent), TestRun.class);
    }

    /** Makes the time from now on a part of the next test that begins in this container. */
    void beginSetUp() {
        setUpMillis.compareAndSet(NONE, System.currentTimeMillis());
    }

    void begin() {
        for (TestRun container = parent; container != null; container = container.parent) {
            startMillis = Math.min(startMillis, container.setUpMillis.getAndSet(NONE));
        }
        running = true;
        brokers().forEach(broker -> broker.tests().begin(id));
    }

    /** Adds a broker to this test, or to all tests of this container, and returns it. */
    Broker use(Broker broker) {
        used.add(broker);
        if (running) {
            broker.tests().begin(id);
        }
        return broker;
    }

    /** Keeps the reason why the embedded broker was not found, in case the test fails. */
    void setBrokerMissing(RuntimeException reason) {
        brokerMissing = reason;
    }

    /** Adds an explanation from each broker to the test's first failure. */
    void explain(Throwable failure) {
        if (explained || failure instanceof TestAbortedException) {
            return;
        }
        explained = true;
        if (brokerMissing != null) {
            new Explanation("oncelog", "cannot find the embedded broker: " + brokerMissing).addTo(failure);
        }
        List<Broker> brokers = brokers();
        for (Broker broker : brokers) {
            String heading = brokers.size() == 1 ? "oncelog" : "oncelog at " + broker.bootstrap();
            new Explanation(heading, broker.problems(id, startMillis)).addTo(failure);
        }
    }

    void end() {
        running = false;
        brokers().forEach(broker -> broker.tests().end(id));
    }

    /** Returns the brokers of this test and its containers, without those that Spring has stopped. */
    private List<Broker> brokers() {
        Set<Broker> all = new LinkedHashSet<>();
        for (TestRun level = this; level != null; level = level.parent) {
            all.addAll(level.used);
        }
        return all.stream().filter(broker -> !broker.isStopped()).toList();
    }
}

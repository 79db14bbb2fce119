package io.github.oncelog.spring;

import io.github.oncelog.internal.BrokerProcess;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Collections;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.Map;
import java.util.WeakHashMap;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.springframework.kafka.test.core.BrokerAddress;
import org.springframework.util.StringUtils;

/**
 * The new bodies of the methods of Spring's brokers. Each takes Spring's object as its first argument.
 *
 * <p>This class is public only for the rewritten classes, and can change in any release.
 */
public final class Hooks {
    private static final Map<Object, BrokerProcess> RUNNING = Collections.synchronizedMap(new IdentityHashMap<>());

    /** The last address of each broker. Spring's brokers with ZooKeeper also return it after they have ended. */
    private static final Map<Object, String> ADDRESSES = Collections.synchronizedMap(new WeakHashMap<>());

    private Hooks() {}

    /** Starts oncelog unless it runs, creates the topics, and sets the system properties. */
    public static void afterPropertiesSet(Object broker) {
        synchronized (broker) {
            if (RUNNING.containsKey(broker)) {
                return;
            }
            SpringBroker spring = new SpringBroker(broker);
            Plan plan = new Plan(spring);
            BrokerProcess process = start(plan);
            RUNNING.put(broker, process);
            String all = process.banner("bootstrap").orElseThrow();
            ADDRESSES.put(broker, spring.usesZooKeeper() ? all.replace("localhost:", "127.0.0.1:") : all); // Spring's spelling
            String address = getBrokersAsString(broker);
            String notes = plan.notes().isEmpty() ? "" : " (" + String.join("; ", plan.notes()) + ")";
            System.err.println("oncelog-spring: the embedded broker is oncelog, at " + address + notes);
            createTopics(spring);
            spring.addressProperties().forEach(name -> System.setProperty(name, address));
            if (spring.usesZooKeeper() && spring.count() == 1) {
                spring.ports()[0] = getBrokerAddress(broker, 0).getPort(); // As on Kafka, a second start takes the same port.
            }
        }
    }

    /** Ends oncelog if it runs. Like Spring, it removes the system properties only for a broker with ZooKeeper. */
    public static void destroy(Object broker) {
        synchronized (broker) {
            BrokerProcess process = RUNNING.remove(broker);
            if (process == null) {
                return;
            }
            SpringBroker spring = new SpringBroker(broker);
            if (spring.usesZooKeeper()) {
                spring.addressProperties().forEach(name -> System.getProperties().remove(name, getBrokersAsString(broker)));
            }
            try {
                process.stop();
            } catch (IOException e) {
                throw new UncheckedIOException(e.getMessage(), e);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new IllegalStateException("interrupted while oncelog was ending", e);
            }
        }
    }

    /** Returns the addresses of as many brokers as the test has configured, separated by commas. */
    public static String getBrokersAsString(Object broker) {
        return StringUtils.arrayToCommaDelimitedString(getBrokerAddresses(broker));
    }

    /** Returns the addresses of as many brokers as the test has configured. */
    public static BrokerAddress[] getBrokerAddresses(Object broker) {
        SpringBroker spring = new SpringBroker(broker);
        String addresses = ADDRESSES.get(broker);
        if (addresses != null) {
            return Stream.of(addresses.split(",")).limit(spring.count()).map(BrokerAddress::fromAddress).toArray(BrokerAddress[]::new);
        }
        if (!spring.usesZooKeeper()) {
            throw new IllegalStateException("the embedded broker has no address yet; call afterPropertiesSet() first");
        }
        return IntStream.of(spring.ports()).mapToObj(port -> BrokerAddress.fromAddress("127.0.0.1:" + port)).toArray(BrokerAddress[]::new);
    }

    /** Returns the address of one broker. */
    public static BrokerAddress getBrokerAddress(Object broker, int index) {
        return getBrokerAddresses(broker)[index];
    }

    /** Returns oncelog's process, or null unless it runs. */
    public static Object process(Object broker) {
        return RUNNING.get(broker);
    }

    /** Returns the settings of Spring's admin client, with a client id whose topics are visible at once in the strict mode. */
    public static Map<String, Object> ownSettings(Map<String, Object> settings) {
        Map<String, Object> own = new HashMap<>(settings);
        own.putIfAbsent("client.id", "oncelog-spring");
        return own;
    }

    /** Returns the exception for a method that needs Kafka's server objects. */
    public static RuntimeException unsupported(String method) {
        return new UnsupportedOperationException(
                EmbeddedOncelog.advice(method + "() is not supported, because it needs the internals of Kafka or ZooKeeper"));
    }

    private static BrokerProcess start(Plan plan) {
        try {
            return new BrokerProcess(plan.flags());
        } catch (IOException e) {
            throw EmbeddedOncelog.refusal(e.getMessage(), e);
        }
    }

    /** Creates the topics. If that fails, it ends the broker, because Spring does not destroy a bean that did not start. */
    private static void createTopics(SpringBroker spring) {
        try {
            spring.createTopics();
        } catch (RuntimeException failure) {
            try {
                destroy(spring.target());
            } catch (RuntimeException e) {
                failure.addSuppressed(e);
            }
            throw failure;
        }
    }
}

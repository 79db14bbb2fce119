package orders;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.Map;
import org.apache.kafka.common.Node;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.test.util.ReflectionTestUtils;

/** Brokers that a test constructs itself, as the annotation does. Each case runs for each broker class of Spring. */
class ByHandTest {
    private static final String KINDS = "orders.Kind#all";

    private EmbeddedKafkaBroker broker;

    @AfterEach
    void destroy() {
        broker.destroy();
    }

    @ParameterizedTest
    @MethodSource(KINDS)
    void releasesItsPortAndItsRecords(Kind kind) throws Exception {
        int port = Ports.free();
        for (String value : new String[] {"first", "second"}) {
            broker = kind.create(1).kafkaPorts(port);
            broker.afterPropertiesSet();
            broker.afterPropertiesSet();
            assertThat(Brokers.writeAndReadAll("localhost:" + port, value)).containsExactly(value);
            broker.destroy();
            assertThat(Ports.isFree(port)).isTrue();
        }
    }

    @ParameterizedTest
    @MethodSource(KINDS)
    void showsItsTopicsAtOnceInTheStrictMode(Kind kind) throws Exception {
        broker = kind.create(1).brokerProperties(Map.of("oncelog.strict", "true"));
        broker.afterPropertiesSet();
        assertThat(Brokers.describe(broker, "orders").partitions()).hasSize(1);
        broker.addTopics("refunds");
        assertThat(Brokers.describe(broker, "refunds").partitions()).hasSize(1);
    }

    @ParameterizedTest
    @MethodSource(KINDS)
    void givesEachBrokerItsPort(Kind kind) throws Exception {
        int port = Ports.free();
        broker = kind.create(3).kafkaPorts(port, port + 1, port + 2);
        broker.afterPropertiesSet();
        try (var admin = Brokers.admin(broker.getBrokersAsString())) {
            assertThat(admin.describeCluster().nodes().get()).map(Node::port).containsExactlyInAnyOrder(port, port + 1, port + 2);
        }
    }

    @ParameterizedTest
    @MethodSource(KINDS)
    void treatsATakenPortAsSpringDoes(Kind kind) throws Exception {
        try (var taken = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            broker = kind.create(1).kafkaPorts(taken.getLocalPort());
            if (kind.isKraft()) {
                broker.afterPropertiesSet();
                assertThat(broker.getBrokersAsString()).doesNotEndWith(":" + taken.getLocalPort());
            } else {
                assertThatThrownBy(broker::afterPropertiesSet).hasMessageContainingAll("oncelog did not start", "" + taken.getLocalPort());
            }
        }
    }

    @ParameterizedTest
    @MethodSource(KINDS)
    void skipsTheListenerOfTheController(Kind kind) throws Exception {
        int port = Ports.free();
        broker = kind.create(1).brokerProperties(Map.of(
                "listeners", "OUTSIDE://:" + port + ", CONTROLLER://localhost:0",
                "advertised.listeners", "OUTSIDE://localhost:" + port,
                "listener.security.protocol.map", "OUTSIDE:PLAINTEXT,CONTROLLER:PLAINTEXT"));
        broker.afterPropertiesSet();
        assertThat(broker.getBrokersAsString()).endsWith(":" + port);
    }

    @ParameterizedTest
    @MethodSource(KINDS)
    void refusesWhatItCannotServe(Kind kind) throws Exception {
        assertRefuses(kind.create(6), "count must be 1 to 5");
        assertRefuses(with(kind, 1, "listeners", "SASL_PLAINTEXT://localhost:0"), "must use PLAINTEXT");
        assertRefuses(with(kind, 1, "listener.security.protocol.map", "EXTERNAL:SSL,CONTROLLER:PLAINTEXT"), "must use PLAINTEXT");
        assertRefuses(with(kind, 1, "listeners", "PLAINTEXT://:0,EXTERNAL://:0"), "exactly one listener");
        assertRefuses(with(kind, 3, "listeners", "PLAINTEXT://:" + Ports.free()), "cannot share listeners");
        assertRefuses(with(kind, 1, "advertised.listeners", "PLAINTEXT://localhost:" + Ports.free()), "its port must be");
        assertRefuses(with(kind, 1, "num.partitions", "many"), "num.partitions");
        if (!kind.isKraft()) {
            int port = Ports.free();
            assertRefuses(kind.create(2).kafkaPorts(port, port + 2), "ports must be consecutive");
            assertRefuses(ReflectionTestUtils.invokeMethod(kind.create(1), "zkPort", port), "has no ZooKeeper");
        }
    }

    @ParameterizedTest
    @MethodSource(KINDS)
    void refusesMethodsThatNeedKafkaOrARunningBroker(Kind kind) throws Exception {
        broker = kind.create(1);
        assertThatThrownBy(() -> broker.addTopics("early")).hasMessageContaining("Broker must be started");
        assertThatThrownBy(() -> ReflectionTestUtils.invokeMethod(broker, kind.internals()))
                .isInstanceOf(UnsupportedOperationException.class)
                .hasMessageContaining(kind.internals() + "() is not supported");
        if (!kind.isKraft()) {
            assertThatThrownBy(() -> ReflectionTestUtils.invokeMethod(broker, "restart", 0))
                    .hasMessageContaining("restart() is not supported");
        }
    }

    private static EmbeddedKafkaBroker with(Kind kind, int count, String setting, String value) throws ReflectiveOperationException {
        return kind.create(count).brokerProperties(Map.of(setting, value));
    }

    private void assertRefuses(EmbeddedKafkaBroker refused, String reason) {
        broker = refused;
        assertThatThrownBy(broker::afterPropertiesSet).hasMessageContainingAll(reason, "-Doncelog.spring.enabled=false");
    }
}

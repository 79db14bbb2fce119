package orders;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.oncelog.spring.EmbeddedOncelog;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.launcher.core.LauncherConfig;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import org.junit.platform.launcher.listeners.SummaryGeneratingListener;
import org.junit.runner.RunWith;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.test.context.ContextConfiguration;
import org.springframework.test.util.ReflectionTestUtils;

/** The programs and tests that LaunchTest runs, each in a JVM of its own. */
final class Launches {
    private Launches() {}

    /** Runs a test class on the JUnit Platform. */
    static final class Platform {
        public static void main(String[] arguments) {
            var listener = new SummaryGeneratingListener();
            var request = LauncherDiscoveryRequestBuilder.request().selectors(DiscoverySelectors.selectClass(arguments[0]));
            var config = LauncherConfig.builder().enableLauncherSessionListenerAutoRegistration(!Boolean.getBoolean("without.sessions"));
            LauncherFactory.create(config.build()).execute(request.build(), listener);
            assertThat(listener.getSummary().getFailures()).map(failure -> failure.getException()).isEmpty();
            assertThat(listener.getSummary().getTestsSucceededCount()).isOne();
            System.exit(0);
        }
    }

    static final class TooLate {
        public static void main(String[] arguments) throws Exception {
            Kind.all().get(0).create(1);
            Platform.main(new String[] {Global.class.getName()});
        }
    }

    static final class WithoutRunner {
        public static void main(String[] arguments) throws Exception {
            EmbeddedOncelog.install();
            Kind.all().get(0).create(1).afterPropertiesSet();
            assertThat(Brokers.oncelogRuns()).isTrue();
        }
    }

    static final class Global {
        @Test
        void runsOnOncelog() throws Exception {
            assertThat(Brokers.oncelogRuns()).isTrue();
            assertThat(Brokers.writeAndReadAll(System.getProperty("spring.embedded.kafka.brokers"), "global")).containsExactly("global");
        }
    }

    static final class TurnedOff {
        @Test
        void hasSpringsOwnMethods() throws Exception {
            for (Kind kind : Kind.all()) {
                Object servers = ReflectionTestUtils.invokeMethod(kind.create(1), kind.internals());
                assertThat(servers).isEqualTo(kind.isKraft() ? null : List.of());
            }
        }
    }

    @SuppressWarnings("deprecation") // Spring 7 deprecates its support for JUnit 4.
    @RunWith(org.springframework.test.context.junit4.SpringRunner.class)
    @ContextConfiguration(classes = OnJUnit4.Empty.class)
    @EmbeddedKafka(topics = "orders")
    public static final class OnJUnit4 {
        @Configuration
        static class Empty {}

        @Value("${spring.embedded.kafka.brokers}")
        String address;

        @org.junit.Test
        public void runsOnOncelog() throws Exception {
            assertThat(Brokers.oncelogRuns()).isTrue();
            assertThat(Brokers.writeAndReadAll(address, "JUnit 4")).containsExactly("JUnit 4");
        }
    }
}

package orders;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.oncelog.Broker;
import io.github.oncelog.Oncelog;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.kafka.autoconfigure.KafkaAutoConfiguration;
import org.springframework.boot.kafka.autoconfigure.KafkaConnectionDetails;
import org.springframework.boot.kafka.autoconfigure.KafkaProperties;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.context.ApplicationContext;
import org.springframework.kafka.core.ConsumerFactory;
import org.springframework.kafka.core.KafkaAdmin;
import org.springframework.kafka.core.ProducerFactory;
import org.springframework.test.context.ActiveProfiles;
import org.springframework.test.context.DynamicPropertyRegistry;
import org.springframework.test.context.DynamicPropertySource;
import org.springframework.test.context.TestPropertySource;

/** Checks where the clients of an application go whose own properties name other brokers and registries. */
@SuppressWarnings("removal") // Applications still call the build methods of KafkaProperties.
class PropertiesTest {
    private static final String SERVERS = "bootstrap.servers";
    private static final String REGISTRY = "schema.registry.url";

    @ImportAutoConfiguration(KafkaAutoConfiguration.class)
    static class Clients {}

    @SpringBootTest(classes = Clients.class)
    @ActiveProfiles("elsewhere")
    abstract static class Elsewhere {
        @Autowired
        ApplicationContext context;

        /** Returns the distinct values of a setting in Spring Boot's clients, and in those that an application builds itself. */
        List<String> valuesOf(String setting) {
            KafkaProperties own = context.getBean(KafkaProperties.class);
            ConsumerFactory<?, ?> consumers = context.getBean(ConsumerFactory.class);
            ProducerFactory<?, ?> producers = context.getBean(ProducerFactory.class);
            Stream<Map<String, Object>> clients = Stream.of(
                    consumers.getConfigurationProperties(), producers.getConfigurationProperties(),
                    context.getBean(KafkaAdmin.class).getConfigurationProperties(),
                    own.buildConsumerProperties(), own.buildProducerProperties(), own.buildAdminProperties(), own.buildStreamsProperties());
            return clients.map(client -> textOf(client.get(setting))).distinct().toList();
        }

        void assertAllClientsGoTo(String address) {
            assertThat(valuesOf(SERVERS)).containsExactly(address);
            assertThat(textOf(context.getBean(KafkaConnectionDetails.class).getStreams().getBootstrapServers())).isEqualTo(address);
            for (String binder : List.of("binder", "streams.binder")) {
                var brokers = Binder.get(context.getEnvironment()).bind("spring.cloud.stream.kafka." + binder + ".brokers", String[].class);
                assertThat(String.join(",", brokers.get())).isEqualTo(address);
            }
        }

        private static String textOf(Object value) {
            return String.valueOf(value).replaceAll("[\\[\\] ]", "");
        }
    }

    @Nested
    @Oncelog(flags = "--schema-registry")
    class WithARegistry extends Elsewhere {
        @Test
        void allClientsGoToTheBroker(@Oncelog Broker kafka) {
            assertAllClientsGoTo(kafka.bootstrap());
            assertThat(valuesOf(REGISTRY)).containsExactly(kafka.schemaRegistry());
            for (String name : List.of("oncelog.schema-registry.url", "spring.kafka.properties.schema.registry.url")) {
                assertThat(context.getEnvironment().getProperty(name)).isEqualTo(kafka.schemaRegistry());
                assertThat(System.getProperty(name)).isNull();
            }
            assertThat(System.getProperty("spring.kafka.consumer.bootstrap-servers")).isNull();
        }
    }

    @Nested
    class WithOnlyAParameter extends Elsewhere {
        @Test
        void theRegistryOfTheApplicationStays(@Oncelog Broker kafka) {
            assertAllClientsGoTo(kafka.bootstrap());
            assertThat(valuesOf(REGISTRY)).containsExactly("http://localhost:1");
            assertThat(context.getEnvironment().containsProperty("oncelog.schema-registry.url")).isFalse();
        }
    }

    @Nested
    @Oncelog(flags = "--schema-registry")
    class WithDynamicProperties extends Elsewhere {
        @DynamicPropertySource
        static void own(DynamicPropertyRegistry properties) {
            properties.add("spring.kafka.bootstrap-servers", () -> "localhost:2");
            properties.add("spring.kafka.properties.schema.registry.url", () -> "mock://test");
        }

        @Test
        void theGeneralPropertiesOfTheTestWin() {
            assertAllClientsGoTo("localhost:2");
            assertThat(valuesOf(REGISTRY)).containsExactly("mock://test");
        }
    }

    @Nested
    @Oncelog(flags = "--schema-registry")
    @TestPropertySource(properties = {
        "spring.kafka.bootstrapServers[0]=localhost:2", "spring.kafka.bootstrapServers[1]=localhost:3",
        "spring.kafka.properties[schema.registry.url]=${oncelog.schema-registry.url}/"})
    class WithOtherSpellings extends Elsewhere {
        @Test
        void theGeneralPropertiesOfTheTestWin(@Oncelog Broker kafka) {
            assertAllClientsGoTo("localhost:2,localhost:3");
            assertThat(valuesOf(REGISTRY)).containsExactly(kafka.schemaRegistry() + "/");
        }
    }

    @Nested
    @Oncelog
    @SpringBootTest(classes = Clients.class, properties = "spring.kafka.consumer.bootstrap-servers=localhost:2")
    class WithAnotherBrokerForConsumers extends Elsewhere {
        @Test
        void onlyTheConsumersGoThere(@Oncelog Broker kafka) {
            assertThat(valuesOf(SERVERS)).containsExactly("localhost:2", kafka.bootstrap());
            assertThat(context.getBean(KafkaProperties.class).buildConsumerProperties()).containsEntry(SERVERS, "localhost:2");
        }
    }
}

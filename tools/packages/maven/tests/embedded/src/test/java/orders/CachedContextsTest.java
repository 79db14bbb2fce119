package orders;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.oncelog.Broker;
import io.github.oncelog.Oncelog;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.KStream;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.annotation.EnableKafka;
import org.springframework.kafka.annotation.EnableKafkaStreams;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.config.KafkaListenerEndpointRegistry;
import org.springframework.kafka.config.KafkaStreamsConfiguration;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.listener.ContainerProperties;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.test.context.TestPropertySource;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;

/** Checks that only the application under test does the work, although Spring keeps the contexts of earlier classes. */
class CachedContextsTest {
    private static final Queue<String> WORKERS = new ConcurrentLinkedQueue<>();

    @Test
    void onlyTheContextOfTheRunningClassConsumes() {
        assertPasses(First.class, 1);
        assertPasses(Second.class, 2);
        assertPasses(First.class, 1);
        assertPasses(WithoutSpring.class, 1);
    }

    @Test
    void eachContextHasItsOwnEmbeddedBroker() {
        assertPasses(FirstEmbedded.class, 1);
        assertPasses(SecondEmbedded.class, 1);
    }

    private static void assertPasses(Class<?> testClass, long tests) {
        assertThat(Run.of(testClass)).as(testClass.getName()).isEqualTo(new Run(tests, List.of()));
    }

    @Configuration
    @EnableKafka
    @EnableKafkaStreams
    static class Shop {
        @Value("${shop.name}")
        String name;

        @Value("${spring.kafka.bootstrap-servers}")
        String address;

        @KafkaListener(topics = "cached", groupId = "listener")
        void listen(String order) {
            WORKERS.add("listener of " + name);
        }

        @KafkaListener(id = "manual", topics = "cached", autoStartup = "false")
        void neverStarts(String order) {}

        @Bean
        KStream<String, String> stream(StreamsBuilder builder) {
            return builder.stream("cached", Consumed.with(Serdes.String(), Serdes.String()))
                    .peek((key, order) -> WORKERS.add("streams of " + name));
        }

        @Bean
        ConcurrentKafkaListenerContainerFactory<String, String> kafkaListenerContainerFactory() {
            var settings = Map.<String, Object>of("bootstrap.servers", address, "auto.offset.reset", "earliest");
            var factory = new ConcurrentKafkaListenerContainerFactory<String, String>();
            factory.setConsumerFactory(new DefaultKafkaConsumerFactory<>(settings, new StringDeserializer(), new StringDeserializer()));
            factory.getContainerProperties().setAckMode(ContainerProperties.AckMode.RECORD);
            return factory;
        }

        @Bean
        KafkaStreamsConfiguration defaultKafkaStreamsConfig() {
            return new KafkaStreamsConfiguration(Map.of("bootstrap.servers", address, "application.id", "streams", "commit.interval.ms", 10));
        }
    }

    @SpringJUnitConfig(Shop.class)
    abstract static class Works {
        @Test
        void doesTheWork(@Oncelog Broker kafka, @Autowired Shop shop, @Autowired KafkaListenerEndpointRegistry listeners) throws Exception {
            WORKERS.clear();
            kafka.send("cached", "order");
            kafka.waitFor("listener", "cached");
            kafka.waitFor("streams", "cached");
            assertThat(WORKERS).containsExactlyInAnyOrder("listener of " + shop.name, "streams of " + shop.name);
            assertMembers(kafka, 1); // otherwise chance would decide which context has the partition
            assertThat(listeners.getListenerContainer("manual").isRunning()).isFalse();
        }
    }

    private static void assertMembers(Broker kafka, int count) throws Exception {
        try (Admin admin = Clients.admin(kafka)) {
            var groups = admin.describeConsumerGroups(List.of("listener", "streams")).all().get().values();
            assertThat(groups).allSatisfy(group -> assertThat(group.members()).hasSize(count));
        }
    }

    @Oncelog(flags = "--topic=cached")
    @TestPropertySource(properties = "shop.name=first")
    static class First extends Works {}

    @TestPropertySource(properties = "shop.name=second")
    static class Second extends First {
        @Nested
        @TestPropertySource(properties = "shop.name=nested")
        class Inner extends Works {}
    }

    @Oncelog(flags = "--topic=cached")
    static class WithoutSpring {
        @Test
        void hasTheGroupsForItself(@Oncelog Broker kafka) throws Exception {
            assertMembers(kafka, 0);
        }
    }

    @Oncelog
    @EmbeddedKafka(topics = "cached", partitions = 1)
    @TestPropertySource(properties = "shop.name=first")
    static class FirstEmbedded extends Works {}

    @TestPropertySource(properties = "shop.name=second")
    static class SecondEmbedded extends FirstEmbedded {}
}

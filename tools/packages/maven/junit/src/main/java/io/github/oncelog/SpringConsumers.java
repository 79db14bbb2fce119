package io.github.oncelog;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.Lifecycle;
import org.springframework.context.SmartLifecycle;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** The listener containers and the Kafka Streams of one application context. It uses reflection, because a project may lack them. */
final class SpringConsumers {
    private static final String REGISTRY = "org.springframework.kafka.config.KafkaListenerEndpointRegistry";
    private static final String CONTAINER = "org.springframework.kafka.listener.MessageListenerContainer";
    private static final String STREAMS = "org.springframework.kafka.config.StreamsBuilderFactoryBean";

    private final ApplicationContext context;
    private final List<Lifecycle> stopped = new ArrayList<>();

    SpringConsumers(ApplicationContext context) {
        this.context = context;
        if (context instanceof ConfigurableApplicationContext configurable) {
            configurable.getBeanFactory().registerSingleton(BeforePause.class.getName(), new BeforePause());
        }
    }

    /** Reports whether the context is closed, or is being closed. */
    boolean isClosed() {
        return context instanceof ConfigurableApplicationContext configurable && configurable.isClosed();
    }

    /** Stops those that run, and waits until they have left their groups. It does nothing unless they use a shared broker. */
    void stop() {
        if (!sharesBroker()) {
            return;
        }
        for (Object registry : beans(REGISTRY)) {
            ((Collection<?>) call(registry, "getListenerContainers")).forEach(this::stop);
        }
        beans(CONTAINER).forEach(this::stop);
        leaveStreamsGroups();
        beans(STREAMS).forEach(this::stop);
    }

    /** Starts those that {@link #stop()} has stopped, but none that a test has stopped or has never started. */
    void resume() {
        stopped.stream().filter(consumer -> !consumer.isRunning()).forEach(Lifecycle::start);
        stopped.clear();
    }

    private void stop(Object bean) {
        if (bean instanceof Lifecycle consumer && consumer.isRunning()) {
            consumer.stop();
            stopped.add(consumer);
        }
    }

    /** Kafka Streams keeps its partitions for a session timeout after it is closed, but a thread that is removed leaves the group. */
    private void leaveStreamsGroups() {
        for (Object factory : beans(STREAMS)) {
            Object streams = call(factory, "getKafkaStreams");
            boolean hasThreads = streams != null && ((Lifecycle) factory).isRunning();
            while (hasThreads) {
                hasThreads = ((Optional<?>) call(streams, "removeStreamThread")).isPresent();
            }
        }
    }

    private boolean sharesBroker() {
        return Frameworks.isConnected(context.getEnvironment()::resolvePlaceholders);
    }

    private Collection<?> beans(String type) {
        ClassLoader loader = context.getClassLoader();
        return ClassUtils.isPresent(type, loader)
                ? context.getBeansOfType(ClassUtils.resolveClassName(type, loader), false, false).values()
                : List.of();
    }

    private static Object call(Object target, String method) {
        return ReflectionUtils.invokeMethod(ClassUtils.getMethod(target.getClass(), method, new Class<?>[0]), target);
    }

    /** Spring 7 can pause the context before {@link #stop()} is called. It then stops this bean first, which has the last phase. */
    private final class BeforePause implements SmartLifecycle {
        @Override
        public void start() {}

        @Override
        public void stop() {
            if (!isClosed() && sharesBroker()) {
                leaveStreamsGroups();
            }
        }

        @Override
        public boolean isRunning() {
            return true;
        }
    }
}

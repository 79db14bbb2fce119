package io.github.oncelog.spring;

import io.github.oncelog.internal.BrokerProcess;
import io.github.oncelog.internal.EmbeddedFinder;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.kafka.test.condition.EmbeddedKafkaCondition;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.test.context.junit.jupiter.SpringExtension;

/** Gets the broker that Spring would inject into a test. It is public only for the service loader. */
public final class Finder implements EmbeddedFinder {
    private static final String BEAN = "embeddedKafka";

    /** Creates the finder. */
    public Finder() {}

    @Override
    public boolean isEnabled() {
        return EmbeddedOncelog.isEnabled();
    }

    @Override
    public BrokerProcess find(ExtensionContext context) {
        if (Hooks.process(springBroker(context)) instanceof BrokerProcess process) {
            return process;
        }
        throw new IllegalStateException("@Oncelog cannot inject the embedded broker, because it has been destroyed");
    }

    private static Object springBroker(ExtensionContext context) {
        List<ExtensionContext> classes = Stream.iterate(context, Objects::nonNull, inner -> inner.getParent().orElse(null))
                .filter(level -> level.getElement().orElse(null) instanceof Class)
                .toList();
        // A nested class that overrides Spring's configuration has no broker in its application context, but its enclosing class has.
        for (int i = 0; classes.stream().skip(i).anyMatch(Finder::hasSpringExtension); i++) {
            var application = SpringExtension.getApplicationContext(classes.get(i));
            if (application.containsBean(BEAN)) {
                return application.getBean(BEAN);
            }
        }
        ExtensionContext annotated = classes.stream()
                .filter(level -> AnnotatedElementUtils.hasAnnotation(level.getRequiredTestClass(), EmbeddedKafka.class))
                .findFirst()
                .orElseThrow();
        // The condition's getBroker() depends on the thread, so it is wrong for tests that run in parallel.
        return new EmbeddedKafkaCondition().resolveParameter(null, annotated);
    }

    private static boolean hasSpringExtension(ExtensionContext level) {
        return AnnotatedElementUtils.findMergedRepeatableAnnotations(level.getRequiredTestClass(), ExtendWith.class).stream()
                .anyMatch(annotation -> List.of(annotation.value()).contains(SpringExtension.class));
    }
}

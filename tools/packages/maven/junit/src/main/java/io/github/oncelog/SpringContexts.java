package io.github.oncelog;

import java.util.List;
import java.util.Optional;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.MutablePropertySources;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;

/**
 * Makes the flags a part of the key under which Spring caches an application context. Otherwise a test class would get a context
 * that is connected to the broker of another class. META-INF/spring.factories names this class.
 */
final class SpringContexts implements ContextCustomizerFactory {
    @Override
    public ContextCustomizer createContextCustomizer(Class<?> testClass, List<ContextConfigurationAttributes> attributes) {
        return Flags.ofClass(testClass)
                .<ContextCustomizer>map(flags -> new Address(flags, Embedded.isDeclared(testClass) && Embedded.canServe(flags)))
                .orElseGet(AddressOfParameters::new);
    }

    /** Sets the address in the context itself, because a class that runs in parallel can change the system properties. */
    private record Address(List<String> flags, boolean embedded) implements ContextCustomizer {
        @Override
        public void customizeContext(ConfigurableApplicationContext context, MergedContextConfiguration configuration) {
            MutablePropertySources sources = context.getEnvironment().getPropertySources();
            // Spring may start the embedded broker only after this customizer.
            String bootstrap = embedded ? "${spring.embedded.kafka.brokers}" : Broker.running(flags).bootstrap();
            Optional<String> registry = embedded ? Optional.empty() : Broker.running(flags).findSchemaRegistry();
            sources.addBefore(StandardEnvironment.SYSTEM_PROPERTIES_PROPERTY_SOURCE_NAME, new SpringProperties(sources, bootstrap, registry));
        }
    }

    /**
     * Sets the address for a class that has the annotation only on parameters. Classes without any annotation get an equal
     * customizer, so that they share its context: two contexts would compete for the partitions of their groups.
     */
    private record AddressOfParameters() implements ContextCustomizer {
        @Override
        public void customizeContext(ConfigurableApplicationContext context, MergedContextConfiguration configuration) {
            Class<?> testClass = configuration.getTestClass();
            if (Flags.injectsDefault(testClass) && !Embedded.isDeclared(testClass)) {
                new Address(List.of(), false).customizeContext(context, configuration);
            }
        }
    }
}

package io.github.oncelog.spring;

import java.util.List;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;

/**
 * Installs oncelog for runners without the JUnit Platform, such as JUnit 4. Spring calls all factories before it applies the
 * customizer that starts the broker.
 */
final class ContextListener implements ContextCustomizerFactory {
    @Override
    public ContextCustomizer createContextCustomizer(Class<?> testClass, List<ContextConfigurationAttributes> attributes) {
        EmbeddedOncelog.install();
        return null;
    }
}

package io.github.oncelog;

import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.springframework.context.ApplicationContext;
import org.springframework.test.context.TestContext;
import org.springframework.test.context.TestExecutionListener;

/**
 * Lets only the application under test consume. Spring caches the contexts of earlier test classes, and their consumers would do the
 * work of a faulty one. They stay stopped until a test uses their context again. META-INF/spring.factories names this class.
 */
final class SpringTests implements TestExecutionListener {
    private static final Map<ApplicationContext, SpringConsumers> CONSUMERS = new IdentityHashMap<>();

    /** The context of each running test class, and the parents of that context. */
    private static final Map<Class<?>, List<ApplicationContext>> IN_USE = new HashMap<>();

    /** Runs before Spring loads a new context, whose consumers thus find their groups empty. */
    @Override
    public void beforeTestClass(TestContext test) {
        switchTo(test);
    }

    /** Does not switch, because Spring also prepares an instance of the enclosing class for each test of a nested class. */
    @Override
    public void prepareTestInstance(TestContext test) {
        use(test);
    }

    @Override
    public void beforeTestMethod(TestContext test) {
        switchTo(test);
    }

    @Override
    public void afterTestClass(TestContext test) {
        use(test); // @BeforeAll may have loaded the context, and then failed
        synchronized (SpringTests.class) {
            IN_USE.remove(test.getTestClass());
        }
    }

    private static void switchTo(TestContext test) {
        List<ApplicationContext> own = use(test);
        synchronized (SpringTests.class) {
            stopOthers(test.getTestClass());
            own.stream().map(CONSUMERS::get).filter(Objects::nonNull).forEach(SpringConsumers::resume);
        }
    }

    /** Records and returns the contexts of a test, without loading them. */
    private static List<ApplicationContext> use(TestContext test) {
        ApplicationContext loaded = test.hasApplicationContext() ? test.getApplicationContext() : null;
        List<ApplicationContext> own = Stream.iterate(loaded, Objects::nonNull, ApplicationContext::getParent).toList();
        synchronized (SpringTests.class) {
            IN_USE.put(test.getTestClass(), own);
            own.forEach(context -> CONSUMERS.computeIfAbsent(context, SpringConsumers::new));
        }
        return own;
    }

    /** Stops the consumers of all contexts on the brokers of {@link Oncelog}, except those of this class and of parallel ones. */
    static synchronized void stopOthers(Class<?> testClass) {
        CONSUMERS.values().removeIf(SpringConsumers::isClosed);
        CONSUMERS.forEach((context, consumers) -> {
            boolean needed = IN_USE.entrySet().stream()
                    .anyMatch(user -> user.getValue().contains(context) && !encloses(user.getKey(), testClass));
            if (!needed) {
                consumers.stop();
            }
        });
    }

    private static boolean encloses(Class<?> outer, Class<?> inner) {
        return Flags.isNested(inner) && (inner.getEnclosingClass().isAssignableFrom(outer) || encloses(outer, inner.getEnclosingClass()));
    }
}

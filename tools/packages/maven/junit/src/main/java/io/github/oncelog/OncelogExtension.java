package io.github.oncelog;

import java.lang.reflect.Constructor;
import java.lang.reflect.Method;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.AfterTestExecutionCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.DynamicTestInvocationContext;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.InvocationInterceptor;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.jupiter.api.extension.ReflectiveInvocationContext;
import org.opentest4j.TestAbortedException;

/** Starts and injects the brokers of {@link Oncelog}, and ends the fault rules and the services of each test. */
final class OncelogExtension implements BeforeAllCallback, AfterAllCallback, BeforeEachCallback, AfterTestExecutionCallback,
        AfterEachCallback, InvocationInterceptor, ParameterResolver {
    private static final ExtensionContext.Namespace NAMESPACE = ExtensionContext.Namespace.create(OncelogExtension.class);

    @Override
    public void beforeAll(ExtensionContext context) {
        Class<?> testClass = context.getRequiredTestClass();
        Optional<List<String>> flags = classFlags(context);
        if (!usesEmbedded(context) && (flags.isPresent() || Flags.injectsDefault(testClass))) {
            Broker broker = TestRun.of(context).use(Broker.running(flags.orElse(List.of())));
            Frameworks.publish(testClass, flags.orElse(List.of()));
            noteSecondBroker(context, broker);
        }
        Frameworks.stopCachedConsumers(testClass);
        beginFaults(context);
        scopeOf(context).setBetweenInvocations(isClassTemplate(context));
    }

    @Override
    public void interceptBeforeAllMethod(Invocation<Void> invocation, ReflectiveInvocationContext<Method> method, ExtensionContext context)
            throws Throwable {
        forWholeClass(context, invocation);
    }

    @Override
    public void interceptAfterAllMethod(Invocation<Void> invocation, ReflectiveInvocationContext<Method> method, ExtensionContext context)
            throws Throwable {
        forWholeClass(context, invocation);
    }

    @Override
    public void afterAll(ExtensionContext context) {
        endFaults(context);
    }

    @Override
    public void beforeEach(ExtensionContext context) {
        Frameworks.stopCachedConsumers(context.getRequiredTestClass()); // beforeAll has not run if only this method has the annotation
        beginFaults(context);
    }

    @Override
    public void afterTestExecution(ExtensionContext context) {
        context.getExecutionException().ifPresent(TestRun.of(context)::explain); // the end of a rule changes what the broker can explain
        scopeOf(context).endBody(mustHappen(context));
    }

    @Override
    public void afterEach(ExtensionContext context) {
        endFaults(context);
    }

    @Override
    public <T> T interceptTestClassConstructor(
            Invocation<T> invocation, ReflectiveInvocationContext<Constructor<T>> constructor, ExtensionContext context) throws Throwable {
        return inScope(FaultScope.CONSTRUCTOR, invocation);
    }

    @Override
    public void interceptDynamicTest(Invocation<Void> invocation, DynamicTestInvocationContext test, ExtensionContext context)
            throws Throwable {
        inScope(context.getUniqueId(), invocation);
    }

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        Class<?> type = parameter.getParameter().getType();
        return parameter.isAnnotated(Oncelog.class) && (type == String.class || type == Broker.class);
    }

    @Override
    public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        List<String> own = List.of(parameter.findAnnotation(Oncelog.class).orElseThrow().flags());
        Broker broker = TestRun.of(context).use(own.isEmpty() ? brokerOfClass(context) : Broker.running(own));
        return parameter.getParameter().getType() == Broker.class ? broker : broker.bootstrap();
    }

    private static Broker brokerOfClass(ExtensionContext context) {
        if (usesEmbedded(context)) {
            return Embedded.broker(context);
        }
        Broker broker = Broker.running(classFlags(context).orElse(List.of()));
        Frameworks.publishFirst(broker);
        noteSecondBroker(context, broker);
        return broker;
    }

    /** Prints a note, once for each class, if the class has an embedded broker besides this one. */
    private static void noteSecondBroker(ExtensionContext context, Broker broker) {
        if (!Embedded.isDeclared(context)) {
            return;
        }
        String advice = Embedded.canServe(List.of())
                ? "remove @Oncelog from the class"
                : "add the dependency oncelog-spring, and leave oncelog.spring.enabled on";
        context.getRoot().getStore(NAMESPACE).getOrComputeIfAbsent(context.getRequiredTestClass(), testClass -> {
            System.err.println("oncelog: note: " + testClass.getName() + " has two brokers. Faults, waits and reads go to "
                    + broker.bootstrap() + ", not to that of @EmbeddedKafka; for one broker, " + advice);
            return true;
        });
    }

    /** Reports whether the broker of a test class is that of {@code @EmbeddedKafka}. */
    private static boolean usesEmbedded(ExtensionContext context) {
        return Embedded.isDeclared(context) && Embedded.canServe(classFlags(context).orElse(List.of()));
    }

    private static Optional<List<String>> classFlags(ExtensionContext context) {
        return context.getTestClass().flatMap(Flags::of).or(() -> context.getParent().flatMap(OncelogExtension::classFlags));
    }

    private static void beginFaults(ExtensionContext context) {
        context.getStore(NAMESPACE).put(context.getUniqueId(), FaultScope.begin(context.getUniqueId()));
    }

    private static FaultScope scopeOf(ExtensionContext context) {
        return context.getStore(NAMESPACE).get(context.getUniqueId(), FaultScope.class);
    }

    /** Reports whether JUnit invokes a class several times, as it does a {@code @ParameterizedClass}. */
    private static boolean isClassTemplate(ExtensionContext context) {
        return context.getUniqueId().matches(".*/\\[(nested-)?class-template:[^/]*");
    }

    /** Runs a method whose rules belong to all tests of its class. */
    private static void forWholeClass(ExtensionContext context, Invocation<Void> invocation) throws Throwable {
        scopeOf(context).setBetweenInvocations(false);
        try {
            invocation.proceed();
        } finally {
            scopeOf(context).setBetweenInvocations(isClassTemplate(context));
        }
    }

    private static void endFaults(ExtensionContext context) {
        FaultScope scope = context.getStore(NAMESPACE).remove(context.getUniqueId(), FaultScope.class);
        if (scope != null) { // It is null if another extension has failed before the scope began.
            scope.end(mustHappen(context));
        }
    }

    /** A test that an assumption has aborted does not fail for a fault that never happened. */
    private static boolean mustHappen(ExtensionContext context) {
        return !(context.getExecutionException().orElse(null) instanceof TestAbortedException);
    }

    private static <T> T inScope(String id, Invocation<T> invocation) throws Throwable {
        FaultScope scope = FaultScope.begin(id);
        T result;
        try {
            result = invocation.proceed();
        } catch (Throwable failure) {
            try {
                scope.end(!(failure instanceof TestAbortedException));
            } catch (AssertionError e) {
                failure.addSuppressed(e);
            }
            throw failure;
        }
        scope.end(true);
        return result;
    }
}

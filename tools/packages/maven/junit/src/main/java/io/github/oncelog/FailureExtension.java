package io.github.oncelog;

import java.lang.reflect.Constructor;
import java.lang.reflect.Method;
import java.util.List;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.AfterTestExecutionCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.BeforeTestExecutionCallback;
import org.junit.jupiter.api.extension.DynamicTestInvocationContext;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.InvocationInterceptor;
import org.junit.jupiter.api.extension.LifecycleMethodExecutionExceptionHandler;
import org.junit.jupiter.api.extension.ReflectiveInvocationContext;

/**
 * Adds the problems that its brokers have found to the failure of a test, before the test's clean-up can change them.
 *
 * <p>{@link Oncelog} registers this extension, and oncelog-spring adds it by its name to {@code @EmbeddedKafka}.
 */
final class FailureExtension implements BeforeAllCallback, BeforeEachCallback, BeforeTestExecutionCallback, AfterTestExecutionCallback,
        AfterEachCallback, InvocationInterceptor, LifecycleMethodExecutionExceptionHandler {
    @Override
    public void beforeAll(ExtensionContext context) {
        TestRun.of(context).beginSetUp();
    }

    @Override
    public <T> T interceptTestClassConstructor(
            Invocation<T> invocation, ReflectiveInvocationContext<Constructor<T>> constructor, ExtensionContext context) throws Throwable {
        TestRun.of(context).beginSetUp();
        return invocation.proceed();
    }

    @Override
    public void beforeEach(ExtensionContext context) {
        TestRun.of(context).begin();
    }

    @Override
    public void interceptBeforeEachMethod(Invocation<Void> invocation, ReflectiveInvocationContext<Method> method, ExtensionContext context)
            throws Throwable {
        useEmbedded(context);
        invocation.proceed();
    }

    @Override
    public void beforeTestExecution(ExtensionContext context) {
        useEmbedded(context);
    }

    @Override
    public void afterTestExecution(ExtensionContext context) {
        context.getExecutionException().ifPresent(TestRun.of(context)::explain);
    }

    @Override
    public void afterEach(ExtensionContext context) {
        TestRun run = TestRun.of(context);
        context.getExecutionException().ifPresent(run::explain); // such as a fault that never happened
        run.end();
    }

    @Override
    public void interceptDynamicTest(Invocation<Void> invocation, DynamicTestInvocationContext test, ExtensionContext context)
            throws Throwable {
        TestRun run = TestRun.of(context);
        run.begin();
        try {
            invocation.proceed();
        } catch (Throwable failure) {
            run.explain(failure);
            throw failure;
        } finally {
            run.end();
        }
    }

    @Override
    public void handleBeforeAllMethodExecutionException(ExtensionContext context, Throwable failure) throws Throwable {
        TestRun.of(context).explain(failure);
        throw failure;
    }

    @Override
    public void handleBeforeEachMethodExecutionException(ExtensionContext context, Throwable failure) throws Throwable {
        TestRun.of(context).explain(failure);
        throw failure;
    }

    @Override
    public void handleAfterEachMethodExecutionException(ExtensionContext context, Throwable failure) throws Throwable {
        TestRun.of(context).explain(failure);
        throw failure;
    }

    /** Must run between Spring's beforeEach and afterEach, because both can replace the application context and its broker. */
    private static void useEmbedded(ExtensionContext context) {
        if (!Embedded.isDeclared(context) || !Embedded.canServe(List.of())) {
            return;
        }
        TestRun run = TestRun.of(context);
        try {
            run.use(Embedded.broker(context));
        } catch (RuntimeException e) { // A test that has destroyed its broker can still pass.
            run.setBrokerMissing(e);
        }
    }
}

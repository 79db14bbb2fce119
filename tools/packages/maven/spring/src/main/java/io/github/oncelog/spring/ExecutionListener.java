package io.github.oncelog.spring;

import org.junit.platform.launcher.TestExecutionListener;

/**
 * Installs oncelog for launchers of the JUnit Platform that call no {@link SessionListener}, such as those before version 1.8.
 * It is public only for the service loader.
 */
public final class ExecutionListener implements TestExecutionListener {
    /** Installs oncelog. A listener's methods would be too late, and JUnit only logs their exceptions. */
    public ExecutionListener() {
        try {
            EmbeddedOncelog.installOnPlatform();
        } catch (IllegalStateException refusal) {
            System.err.println(refusal.getMessage()); // The service loader wraps it, and Surefire prints only the wrapper.
            throw refusal;
        }
    }
}

package io.github.oncelog.spring;

import org.junit.platform.launcher.LauncherSession;
import org.junit.platform.launcher.LauncherSessionListener;

/** Installs oncelog before the JUnit Platform loads a test class. It is public only for the service loader. */
public final class SessionListener implements LauncherSessionListener {
    /** Creates the listener. */
    public SessionListener() {}

    @Override
    public void launcherSessionOpened(LauncherSession session) {
        EmbeddedOncelog.installOnPlatform();
    }
}

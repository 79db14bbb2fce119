package io.github.oncelog.internal;

import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The copy of the program {@code oncelog} that all brokers of this JVM start from. */
final class Program {
    private static final Pattern COPY = Pattern.compile("oncelog-jvm-(\\d{1,18})-\\d+(\\.exe)?");
    private static Path copy;

    private Program() {}

    /** Returns the path of the program for this platform. The first call copies it out of the jar. */
    static synchronized Path path() throws IOException {
        if (copy == null || !Files.exists(copy)) {
            copy = unpack();
            removeOldCopies(copy.getParent().toFile());
        }
        return copy;
    }

    private static Path unpack() throws IOException {
        String system = System.getProperty("os.name").toLowerCase(Locale.ROOT);
        String os = system.startsWith("windows") ? "windows" : system.startsWith("mac") ? "darwin" : system;
        String arch = System.getProperty("os.arch").equals("aarch64") ? "arm64" : "amd64";
        String suffix = os.equals("windows") ? ".exe" : "";
        String name = os + "-" + arch + "/oncelog" + suffix;
        try (InputStream packed = Program.class.getResourceAsStream("/io/github/oncelog/" + name)) {
            if (packed == null) {
                throw new IOException("oncelog-junit contains no program for this platform: " + name);
            }
            Path file = Files.createTempFile("oncelog-jvm-" + ProcessHandle.current().pid() + "-", suffix);
            file.toFile().deleteOnExit();
            try (OutputStream out = Files.newOutputStream(file)) {
                packed.transferTo(out);
            }
            if (!file.toFile().setExecutable(true)) {
                throw new IOException("cannot make " + file + " executable");
            }
            return file;
        }
    }

    /**
     * Removes the copies of JVMs that have ended. A JVM leaves its copy if it is killed, and on Windows, which keeps the file of
     * a running program. Young files stay, because their JVM may run in another container.
     */
    private static void removeOldCopies(File directory) {
        File[] files = directory.listFiles();
        if (files == null) {
            return; // A temporary directory need not be readable.
        }
        long old = System.currentTimeMillis() - 60_000;
        for (File file : files) {
            Matcher name = COPY.matcher(file.getName());
            if (name.matches() && file.lastModified() < old && ProcessHandle.of(Long.parseLong(name.group(1))).isEmpty()) {
                file.delete(); // This fails for the file of another user, which must stay.
            }
        }
    }
}

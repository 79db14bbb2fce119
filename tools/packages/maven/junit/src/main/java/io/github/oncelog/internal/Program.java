package io.github.oncelog.internal;

import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The program {@code oncelog} that all brokers and services of this JVM start from. This class can change in any release. */
public final class Program {
    private static final Pattern COPY = Pattern.compile("oncelog-jvm-(\\d{1,18})-\\d+(\\.exe)?");
    private static final String RESOURCES = "/io/github/oncelog/";
    private static final Duration VERSION_TIMEOUT = Duration.ofSeconds(30); // A virus scanner can delay the first start.
    private static Path program;

    private Program() {}

    /** Returns the path of the program for this platform. The first call copies it out of the jar, or else finds it in PATH. */
    public static synchronized Path path() throws IOException {
        if (program == null || !Files.exists(program)) {
            program = locate(Platform.of(System.getProperty("os.name"), System.getProperty("os.arch")));
        }
        return program;
    }

    private static Path locate(Platform platform) throws IOException {
        try (InputStream packed = Program.class.getResourceAsStream(RESOURCES + platform + "/oncelog" + platform.suffix())) {
            if (packed == null) {
                return new InstalledProgram(platform, jarVersion(), VERSION_TIMEOUT).find(System.getenv("PATH"));
            }
            Path copy = unpack(packed, platform.suffix());
            removeOldCopies(copy.getParent().toFile());
            return copy;
        }
    }

    private static String jarVersion() throws IOException {
        try (InputStream version = Program.class.getResourceAsStream(RESOURCES + "version")) {
            if (version == null) {
                throw new IOException("the resources of oncelog-junit in " + RESOURCES + " are missing from the class path");
            }
            return new String(version.readAllBytes(), StandardCharsets.UTF_8).strip();
        }
    }

    private static Path unpack(InputStream packed, String suffix) throws IOException {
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

package io.github.oncelog.internal;

import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The program that the user installs on a platform for which the jar contains none.
 *
 * @param version the jar's version, which the program must have
 * @param timeout how long the program may take to print its version
 */
record InstalledProgram(Platform platform, String version, Duration timeout) {
    private static final Pattern VERSION = Pattern.compile("\"version\":\\s*\"([^\"]+)\"");
    private static final int MAX_OUTPUT = 2000;

    /**
     * Returns the first {@code oncelog} in the directories of a search path, which may be null.
     *
     * @throws IOException if there is none, or if it does not report the version; the message says what to install
     */
    Path find(String searchPath) throws IOException {
        String name = "oncelog" + platform.suffix();
        for (String entry : Objects.requireNonNullElse(searchPath, "").split(File.pathSeparator)) {
            String directory = platform.os().equals("windows") ? entry.replace("\"", "") : entry;
            File file = new File(directory, name).getAbsoluteFile();
            if (!directory.isEmpty() && file.isFile() && file.canExecute()) {
                String found = versionOf(file);
                if (!found.equals(version)) {
                    throw refusal(file + " has version " + found, "");
                }
                return file.toPath();
            }
        }
        throw refusal("PATH has no " + name, "");
    }

    private String versionOf(File file) throws IOException {
        Process process = start(file);
        try (InputStream stream = process.getInputStream()) {
            process.getOutputStream().close();
            if (!process.waitFor(timeout.toMillis(), TimeUnit.MILLISECONDS)) {
                throw refusal(file + " did not print its version within " + timeout.toSeconds() + " s", "");
            }
            // A read to the end would block if a child of the program has kept the pipe open.
            String output = new String(stream.readNBytes(Math.min(stream.available(), MAX_OUTPUT)), StandardCharsets.UTF_8);
            if (process.exitValue() != 0) {
                throw refusal(file + " ended with status " + process.exitValue(), output);
            }
            Matcher field = VERSION.matcher(output);
            if (!field.find()) {
                throw refusal(file + " printed no version", output);
            }
            return field.group(1);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted while waiting for the version of " + file);
        } finally {
            if (process.isAlive()) {
                List<ProcessHandle> descendants = process.descendants().toList(); // npm and Scoop install a launcher.
                process.destroyForcibly();
                descendants.forEach(ProcessHandle::destroyForcibly);
            }
        }
    }

    private Process start(File file) throws IOException {
        try {
            return new ProcessBuilder(file.getPath(), "version", "-o", "json").redirectErrorStream(true).start();
        } catch (IOException e) {
            throw refusal(file + " does not start", e.getMessage());
        }
    }

    private IOException refusal(String problem, String details) {
        String advice = version.equals("0.0.0-dev")
                ? "Build the jar on this platform, with make packages ONLY=maven."
                : "Install oncelog " + version + ", and put it first in PATH: https://github.com/oncelog/oncelog/releases/tag/v" + version;
        String message = "oncelog-junit " + version + " contains no program for " + platform + ", and " + problem + ". " + advice;
        return new IOException((message + "\n" + details).strip());
    }
}

package io.github.oncelog.internal;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Checks which program from PATH is accepted. test.sh runs the documented test with the real one. */
class InstalledProgramTest {
    private static final Platform INTEL_MAC = Platform.of("Mac OS X", "x86_64");
    private static final Duration LONG = Duration.ofMinutes(2);
    private static final InstalledProgram ON_MAC = new InstalledProgram(INTEL_MAC, "1.2.3", LONG);
    private static final String MATCHES = "echo '{\"kafka\":\"4.4\",\"version\":\"1.2.3\"}'";

    @TempDir
    Path root;

    @ParameterizedTest
    @CsvSource({
        "Mac OS X, x86_64, darwin-amd64", "Mac OS X, aarch64, darwin-arm64", "Windows 11, aarch64, windows-arm64",
        "Windows 10, x86, windows-amd64", "Linux, amd64, linux-amd64", "Linux, s390x, linux-s390x"
    })
    void namesThePlatform(String osName, String osArch, String name) {
        assertEquals(name, Platform.of(osName, osArch).toString());
    }

    @Test
    void takesTheFirstExecutableFile() throws Exception {
        Files.createDirectories(root.resolve("directory/oncelog"));
        assertTrue(script("text/oncelog", MATCHES).toFile().setExecutable(false));
        Path program = script("my programs/oncelog", MATCHES);
        script("later/oncelog", "exit 1");
        assertEquals(program, ON_MAC.find(":@/missing:@/directory:@/text:@/my programs:@/later".replace("@", root.toString())));
    }

    @Test
    void looksForAnExeOnWindows() throws Exception {
        var onWindows = new InstalledProgram(Platform.of("Windows 11", "aarch64"), "1.2.3", LONG);
        script("oncelog", MATCHES);
        assertRefused(onWindows, "windows-arm64, and PATH has no oncelog.exe");
        assertEquals(script("oncelog.exe", MATCHES), onWindows.find("\"" + root + "\""));
    }

    @Test
    void saysWhatToInstall() {
        assertEquals(
                "oncelog-junit 1.2.3 contains no program for darwin-amd64, and PATH has no oncelog. Install oncelog 1.2.3, and put it "
                        + "first in PATH: https://github.com/oncelog/oncelog/releases/tag/v1.2.3",
                assertThrows(IOException.class, () -> ON_MAC.find(null)).getMessage());
        assertRefused(new InstalledProgram(INTEL_MAC, "0.0.0-dev", LONG), "make packages ONLY=maven");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', value = {
        "echo '{\"version\":\"1.2.30\"}' | has version 1.2.30 | ``",
        "echo '{\"version\":\"1.2.3-rc.1\"}' | has version 1.2.3-rc.1 | ``",
        MATCHES + "; echo broken >&2; exit 3 | ended with status 3 | broken",
        "cat; echo another program | printed no version | another program"
    })
    void refusesAnotherProgram(String commands, String problem, String output) throws Exception {
        assertRefused(ON_MAC, script("oncelog", commands) + " " + problem, "Install oncelog 1.2.3", output);
    }

    @Test
    void refusesAProgramThatDoesNotStart() throws Exception {
        Path program = Files.writeString(script("oncelog", ""), "#!" + root.resolve("missing") + "\n");
        assertRefused(ON_MAC, program + " does not start", "Install oncelog 1.2.3");
    }

    @Test
    void killsAProgramThatHangs() throws Exception {
        Set<ProcessHandle> brokers = ProcessHandle.current().children().collect(Collectors.toSet());
        script("oncelog", "exec tail -f /dev/null");
        assertRefused(new InstalledProgram(INTEL_MAC, "1.2.3", Duration.ofSeconds(1)), "within 1 s", "Install oncelog 1.2.3");
        for (ProcessHandle child : ProcessHandle.current().children().filter(child -> !brokers.contains(child)).toList()) {
            child.onExit().get(LONG.toSeconds(), TimeUnit.SECONDS);
        }
    }

    private Path script(String name, String commands) throws IOException {
        Path file = root.resolve(name);
        Files.createDirectories(file.getParent());
        Files.writeString(file, "#!/bin/sh\n" + commands + "\n");
        assertTrue(file.toFile().setExecutable(true));
        return file;
    }

    private void assertRefused(InstalledProgram program, String... texts) {
        String message = assertThrows(IOException.class, () -> program.find(root.toString())).getMessage();
        for (String text : texts) {
            assertTrue(message.contains(text), message);
        }
    }
}

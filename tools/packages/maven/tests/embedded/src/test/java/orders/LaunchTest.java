package orders;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.File;
import java.lang.management.ManagementFactory;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.kafka.test.context.EmbeddedKafka;

/** Checks the ways to start tests: each runs them on oncelog, or fails and names the reason. */
class LaunchTest {
    private static final String LINE = "oncelog-spring: the embedded broker is oncelog, at ";
    private static final String GLOBAL = "-Dspring.kafka.global.embedded.enabled=true";
    private static final String PLATFORM = Launches.Platform.class.getName();

    @TempDir
    Path directory;

    private String classPath = System.getProperty("java.class.path");

    @Test
    void theGlobalBrokerIsOncelog() throws Exception {
        assertThat(java(0, GLOBAL, PLATFORM, Launches.Global.class.getName())).containsOnlyOnce(LINE);
    }

    @Test
    void aLauncherNeedsNoSessionListeners() throws Exception {
        assertThat(java(0, GLOBAL, "-Dwithout.sessions=true", PLATFORM, Launches.Global.class.getName())).containsOnlyOnce(LINE);
    }

    @Test
    void junit4RunsOnOncelog() throws Exception {
        assertThat(java(0, "org.junit.runner.JUnitCore", Launches.OnJUnit4.class.getName())).containsOnlyOnce(LINE).contains("OK (1 test)");
    }

    @Test
    void aProgramCanInstallIt() throws Exception {
        assertThat(java(0, Launches.WithoutRunner.class.getName())).containsOnlyOnce(LINE);
    }

    @Test
    void aPropertyTurnsItOff() throws Exception {
        String test = Launches.TurnedOff.class.getName();
        assertThat(java(0, "-Doncelog.spring.enabled=false", PLATFORM, test)).doesNotContain("oncelog-spring");
        Files.writeString(directory.resolve("spring.properties"), "oncelog.spring.enabled=no");
        classPath += File.pathSeparator + directory;
        assertThat(java(1, PLATFORM, test)).contains("must be true or false");
    }

    @Test
    void aLoadedClassIsAnError() throws Exception {
        assertThat(java(1, Launches.TooLate.class.getName())).contains("was loaded before oncelog could replace it");
    }

    @ParameterizedTest
    @ValueSource(strings = {"3.0.17", "5.0.0"})
    void anUnsupportedVersionIsAnError(String version) throws Exception {
        Path original = Path.of(EmbeddedKafka.class.getProtectionDomain().getCodeSource().getLocation().toURI());
        Path other = Files.copy(original, directory.resolve("other.jar"));
        try (FileSystem jar = FileSystems.newFileSystem(other)) {
            Files.writeString(jar.getPath("META-INF/MANIFEST.MF"), "Manifest-Version: 1.0\nImplementation-Version: " + version + "\n");
        }
        classPath = other + File.pathSeparator + classPath;
        assertThat(java(1, PLATFORM, Launches.Global.class.getName())).contains("spring-kafka-test " + version + " is not supported");
    }

    /** Runs a JVM with the options of this one, asserts its exit status, and returns its output. */
    private String java(int status, String... arguments) throws Exception {
        Path java = Path.of(System.getProperty("java.home"), "bin", "java");
        List<String> command = new ArrayList<>(List.of(java.toString(), "-cp", classPath));
        command.addAll(ManagementFactory.getRuntimeMXBean().getInputArguments());
        command.addAll(List.of(arguments));
        Path log = directory.resolve("output");
        Process process = new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(log.toFile()).start();
        boolean ended = process.waitFor(3, TimeUnit.MINUTES);
        process.destroyForcibly();
        String output = Files.readString(log);
        assertThat(ended).as(output).isTrue();
        assertThat(process.exitValue()).as(output).isEqualTo(status);
        return output;
    }
}

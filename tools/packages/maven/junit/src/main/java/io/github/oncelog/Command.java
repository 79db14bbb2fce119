package io.github.oncelog;

import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A service for {@link Broker#run(Command)}, such as {@code Command.of(Billing.class).env("DATABASE", url)}.
 *
 * <p>It is immutable: each method returns a new command. In arguments and variables, <code>{brokers}</code> stands for the
 * broker's address.
 */
public final class Command {
    private final List<String> flags; // of oncelog run
    private final Map<String, String> variables; // the flags only name them, so that the process list does not show their values
    private final List<String> words;

    private Command(List<String> flags, Map<String, String> variables, List<String> words) {
        this.flags = flags;
        this.variables = variables;
        this.words = words;
    }

    /** Returns a command of a program and its arguments. No shell reads them. */
    public static Command of(String... command) {
        if (command.length == 0) {
            throw new IllegalArgumentException("a command must begin with its program");
        }
        return new Command(List.of(), Map.of(), List.of(command));
    }

    /**
     * Returns a command that runs a main class in a new JVM, with the test's own {@code java} and class path. It gets none of the
     * test's options and system properties, so pass those in the variable {@code JDK_JAVA_OPTIONS}.
     */
    public static Command of(Class<?> main, String... arguments) {
        String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
        return of(Stream.concat(Stream.of(java, "@" + classPathFile(), main.getName()), Stream.of(arguments)).toArray(String[]::new));
    }

    /** Returns a copy with one more environment variable. Its value is the text of a string, a path or a number, for example. */
    public Command env(String name, Object value) {
        Map<String, String> more = new HashMap<>(variables);
        more.put(name, Objects.requireNonNull(value, name).toString());
        return with("--env=" + name, Map.copyOf(more));
    }

    /** Returns a copy that runs in this directory, and not in that of the test. */
    public Command directory(Path directory) {
        return with("--dir=" + directory.toAbsolutePath(), variables);
    }

    /** Returns the variables that {@code oncelog run} must have for {@link #arguments}. */
    Map<String, String> variables() {
        return variables;
    }

    /** Returns the arguments of {@code oncelog run} that describe this command. */
    List<String> arguments() {
        return Stream.of(flags, List.of("--"), words).flatMap(List::stream).toList();
    }

    private Command with(String flag, Map<String, String> newVariables) {
        return new Command(Stream.concat(flags.stream(), Stream.of(flag)).toList(), newVariables, words);
    }

    /** Writes the class path into an argument file of {@code java}, because it can be too long for a command line. */
    private static Path classPathFile() {
        // With Surefire's isolated class loader, java.class.path has only Surefire itself.
        String classes = System.getProperty("surefire.test.class.path", System.getProperty("java.class.path"));
        String path = Stream.of((System.getProperty("jdk.module.path", "") + File.pathSeparator + classes).split(File.pathSeparator))
                .filter(entry -> !entry.isEmpty())
                .map(entry -> new File(entry).getAbsolutePath().replace("\\", "\\\\").replace("\"", "\\\""))
                .collect(Collectors.joining(File.pathSeparator));
        try {
            Path file = Files.createTempFile("oncelog-class-path-", ".txt");
            file.toFile().deleteOnExit();
            return Files.writeString(file, "-cp \"" + path + "\"\n", Charset.forName(System.getProperty("native.encoding")));
        } catch (IOException e) {
            throw new UncheckedIOException("cannot write the class path for the service: " + e, e);
        }
    }
}

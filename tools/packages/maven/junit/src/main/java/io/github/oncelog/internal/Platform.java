package io.github.oncelog.internal;

import java.util.Locale;

/** An operating system and a processor, with the names that Go has for them. */
record Platform(String os, String arch) {
    /** Returns the platform for these values of the system properties {@code os.name} and {@code os.arch}. */
    static Platform of(String osName, String osArch) {
        String system = osName.toLowerCase(Locale.ROOT);
        String os = system.startsWith("windows") ? "windows" : system.startsWith("mac") ? "darwin" : system;
        return new Platform(os, switch (osArch) {
            case "aarch64" -> "arm64";
            case "x86_64", "x86", "i386" -> "amd64"; // A 32-bit JVM can start a 64-bit program.
            default -> osArch;
        });
    }

    /** Returns the extension of a program's file. */
    String suffix() {
        return os.equals("windows") ? ".exe" : "";
    }

    @Override
    public String toString() {
        return os + "-" + arch;
    }
}

package io.github.oncelog.spring;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.OptionalInt;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Reduces Kafka's listener settings to the one port on which clients connect. */
final class Listeners {
    /** The settings that this class reads, and the others that only describe Kafka's listeners. */
    static final Set<String> SETTINGS = Set.of("listeners", "advertised.listeners", "listener.security.protocol.map",
            "controller.listener.names", "controller.quorum.voters", "inter.broker.listener.name");

    private static final Pattern LISTENER = Pattern.compile("(\\w+)://(.*):(\\d{1,5})");
    private static final Set<String> LOCAL_HOSTS = Set.of("", "localhost", "127.0.0.1", "0.0.0.0");

    private Listeners() {}

    /** Returns the port in the setting {@code listeners}, if it is set. It refuses all but one plaintext listener on this machine. */
    static OptionalInt port(Map<String, String> settings) {
        if (!settings.containsKey("listeners")) { // The map alone can secure the listener that Spring gives to Kafka.
            for (String entry : protocols(settings)) {
                if (entry.matches("(PLAINTEXT|EXTERNAL):.*") && !entry.endsWith(":PLAINTEXT")) {
                    throw refusal(settings, "listener.security.protocol.map", "the listener must use PLAINTEXT");
                }
            }
        }
        return port(settings, "listeners");
    }

    /** Refuses an advertised address that would send clients elsewhere than to this port. */
    static void checkAdvertised(Map<String, String> settings, int port) {
        int advertised = port(settings, "advertised.listeners").orElse(0);
        if (advertised != 0 && advertised != port) {
            throw refusal(settings, "advertised.listeners", "its port must be the one on which the broker listens");
        }
    }

    private static OptionalInt port(Map<String, String> settings, String setting) {
        if (!settings.containsKey(setting)) {
            return OptionalInt.empty();
        }
        List<String> controllers = list(settings.getOrDefault("controller.listener.names", "CONTROLLER"));
        List<Integer> ports = new ArrayList<>();
        for (String entry : list(settings.get(setting))) {
            Matcher listener = LISTENER.matcher(entry);
            if (!listener.matches()) {
                throw refusal(settings, setting, "a listener must have the form NAME://host:port");
            }
            if (controllers.contains(listener.group(1))) {
                continue;
            }
            boolean plaintext = protocols(settings).contains(listener.group(1) + ":PLAINTEXT");
            if (!plaintext || !LOCAL_HOSTS.contains(listener.group(2).toLowerCase(Locale.ROOT))) {
                throw refusal(settings, setting, "the listener must use PLAINTEXT on localhost");
            }
            ports.add(Integer.parseInt(listener.group(3)));
        }
        if (ports.size() != 1) {
            throw refusal(settings, setting, "it must have exactly one listener for clients");
        }
        return OptionalInt.of(ports.getFirst());
    }

    private static List<String> protocols(Map<String, String> settings) {
        // Kafka's test kit names its listener EXTERNAL.
        return list(settings.getOrDefault("listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,EXTERNAL:PLAINTEXT"));
    }

    private static List<String> list(String value) {
        return List.of(value.toUpperCase(Locale.ROOT).replaceAll("\\s", "").split(","));
    }

    private static IllegalStateException refusal(Map<String, String> settings, String setting, String reason) {
        return EmbeddedOncelog.refusal(setting + "=" + settings.get(setting) + " is not supported: " + reason, null);
    }
}

package io.github.oncelog;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.springframework.core.env.EnumerablePropertySource;
import org.springframework.core.env.MutablePropertySources;
import org.springframework.core.env.PropertySource;
import org.springframework.core.env.SystemEnvironmentPropertySource;

/**
 * The properties that connect one application context to its broker and its schema registry.
 *
 * <p>Spring Boot prefers the property of one client to the general one, wherever each is set. So this source also overrides each such
 * property of the sources after it, which are the application's. The sources before it are the test's, and their general properties
 * win. It reads both on demand, because Spring adds some of them later, such as that of {@code @DynamicPropertySource}.
 */
final class SpringProperties extends EnumerablePropertySource<Object> {
    private static final String SERVERS = "spring.kafka.bootstrap-servers";
    private static final String REGISTRY = "spring.kafka.properties.schema.registry.url";
    private static final List<String> CLIENTS = List.of("consumer", "producer", "admin", "streams");

    // These match the results of normalize. The group of CLIENT_SERVERS is the client, if the property has one.
    private static final String CLIENT = "springkafka(" + String.join("|", CLIENTS) + ")?";
    private static final Pattern CLIENT_SERVERS = Pattern.compile(CLIENT + "(?:properties.*)?bootstrapservers");
    private static final Pattern BINDER_SERVERS = Pattern.compile("springcloudstream.*kafka.*(binderbrokers|bootstrapservers)");
    private static final Pattern REGISTRY_URL = Pattern.compile("(" + CLIENT + "properties|springcloudstream).*schemaregistryurl");

    private static final Pattern LIST_INDEX = Pattern.compile("\\[\\d+]$");
    private static final Pattern SEPARATORS = Pattern.compile("[-._\\[\\]]");

    private final MutablePropertySources sources;
    private final Map<String, String> general;
    private final Optional<String> registry;

    // Spring asks for the names for each property that it binds, so they are kept until the number of sources changes.
    private Set<String> names = Set.of();
    private int sourceCount;

    SpringProperties(MutablePropertySources sources, String bootstrap, Optional<String> registry) {
        super("oncelog");
        this.sources = sources;
        this.registry = registry;
        general = new TreeMap<>(Frameworks.properties(bootstrap));
        registry.ifPresent(url -> general.putAll(Map.of(REGISTRY, url, "oncelog.schema-registry.url", url)));
    }

    @Override
    public String[] getPropertyNames() {
        return names().toArray(new String[0]);
    }

    @Override
    public Object getProperty(String property) {
        if (general.containsKey(property) || !names().contains(property)) {
            return general.get(property);
        }
        String normal = normalize(property);
        if (REGISTRY_URL.matcher(normal).matches()) {
            return ofTest(REGISTRY).or(() -> registry).orElseThrow();
        }
        Matcher client = CLIENT_SERVERS.matcher(normal);
        String ofClient = client.matches() && client.group(1) != null ? serversOf(client.group(1)) : SERVERS;
        return ofTest(ofClient)
                .or(() -> ofTest(SERVERS))
                .or(() -> ofTest("spring.kafka.properties.bootstrap.servers"))
                .orElse(general.get(SERVERS));
    }

    private synchronized Set<String> names() {
        if (sourceCount != sources.size()) {
            sourceCount = sources.size();
            Set<String> all = new LinkedHashSet<>(general.keySet());
            CLIENTS.forEach(client -> all.add(serversOf(client)));
            sources.stream().dropWhile(this::isOther).skip(1)
                    .flatMap(SpringProperties::dottedNames)
                    .filter(this::overrides)
                    .forEach(all::add);
            names = all;
        }
        return names;
    }

    private boolean overrides(String property) {
        String normal = normalize(property);
        return CLIENT_SERVERS.matcher(normal).matches()
                || BINDER_SERVERS.matcher(normal).matches()
                || registry.isPresent() && REGISTRY_URL.matcher(normal).matches();
    }

    /** Returns the value that the test itself gives a property, in any spelling. It joins the elements of a list with commas. */
    private Optional<String> ofTest(String property) {
        String normal = normalize(property);
        return sources.stream().takeWhile(this::isOther)
                .map(source -> namesOf(source)
                        .filter(own -> normalize(own).equals(normal))
                        .map(own -> String.valueOf(source.getProperty(own)))
                        .collect(Collectors.joining(",")))
                .filter(value -> !value.isEmpty())
                .findFirst();
    }

    /** Compares the names, because a library can replace each source with a wrapper. */
    private boolean isOther(PropertySource<?> source) {
        return !source.getName().equals(getName());
    }

    private static String serversOf(String client) {
        return "spring.kafka." + client + ".bootstrap-servers";
    }

    /** Returns the names under which another source can override the properties of this one, which may be variables or lists. */
    private static Stream<String> dottedNames(PropertySource<?> source) {
        return source instanceof SystemEnvironmentPropertySource
                ? namesOf(source).map(variable -> variable.toLowerCase(Locale.ROOT).replace('_', '.'))
                : namesOf(source).map(SpringProperties::withoutIndex);
    }

    private static Stream<String> namesOf(PropertySource<?> source) {
        return source instanceof EnumerablePropertySource<?> listed ? Stream.of(listed.getPropertyNames()) : Stream.empty();
    }

    /** Returns the same text for all spellings of a property, such as {@code a.b-c}, {@code a.bC[0]} and {@code a[b.c]}. */
    private static String normalize(String property) {
        return SEPARATORS.matcher(withoutIndex(property)).replaceAll("").toLowerCase(Locale.ROOT);
    }

    private static String withoutIndex(String property) {
        return LIST_INDEX.matcher(property).replaceFirst("");
    }
}

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import javax.security.auth.Subject;
import javax.security.auth.callback.Callback;
import javax.security.auth.callback.NameCallback;
import javax.security.auth.callback.PasswordCallback;
import javax.security.auth.callback.UnsupportedCallbackException;
import javax.security.auth.login.AppConfigurationEntry;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.security.auth.AuthenticateCallbackHandler;
import org.apache.kafka.common.security.oauthbearer.OAuthBearerToken;
import org.apache.kafka.common.security.oauthbearer.OAuthBearerTokenCallback;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The login, clients and topics of the scenarios that only Java has. */
final class Cells {
    static final Duration POLL = Duration.ofMillis(20);

    final String bootstrap;
    final String prefix;

    Cells(String bootstrap, String prefix) {
        this.bootstrap = bootstrap;
        this.prefix = prefix;
    }

    static void same(String what, Object want, Object got) {
        if (!want.equals(got)) throw new AssertionError(what + ": want " + want + ", got " + got);
    }

    static void check(boolean ok, String what) {
        if (!ok) throw new AssertionError(what);
    }

    /** A bound on a wait: 60 seconds from its making. */
    static final class Deadline {
        private final long at = System.nanoTime() + Duration.ofSeconds(60).toNanos();

        boolean late() {
            return System.nanoTime() >= at;
        }

        void check(String what) {
            Cells.check(!late(), "waited 60 s for " + what);
        }
    }

    /** How clients log in: run sets it in the environment. */
    static Map<String, Object> login() {
        String mechanism = System.getenv().getOrDefault("LOGIN", ""), user = System.getenv("LOGIN_USER");
        if (mechanism.isEmpty()) return Map.of();
        if (mechanism.equals("mTLS")) {
            return Map.of("security.protocol", "SSL", "ssl.truststore.type", "PEM", "ssl.truststore.location", System.getenv("LOGIN_CA"),
                "ssl.keystore.type", "PEM", "ssl.keystore.location", System.getenv("LOGIN_CERTIFICATE"));
        }
        String module = switch (mechanism) {
            case "PLAIN" -> "plain.PlainLoginModule";
            case "OAUTHBEARER" -> "oauthbearer.OAuthBearerLoginModule";
            default -> "scram.ScramLoginModule";
        };
        String options = mechanism.equals("OAUTHBEARER") ? "unsecuredLoginStringClaim_sub=\"" + user + "\""
            : "username=\"" + user + "\" password=\"" + System.getenv("LOGIN_PASSWORD") + "\"";
        Map<String, Object> login = new HashMap<>(Map.of(
            "security.protocol", "SASL_SSL", "ssl.truststore.type", "PEM", "ssl.truststore.location", System.getenv("LOGIN_CA"),
            "sasl.mechanism", mechanism, "sasl.jaas.config", "org.apache.kafka.common.security." + module + " required " + options + ";"));
        if (System.getProperty("kafka.version", "").startsWith("2.")) login.put("sasl.client.callback.handler.class", Credentials.class);
        return login;
    }

    /** Replaces the callback handlers of Kafka 2. They call Subject.getSubject, which throws an exception on Java 25. */
    public static final class Credentials implements AuthenticateCallbackHandler {
        @Override public void configure(Map<String, ?> settings, String mechanism, List<AppConfigurationEntry> entries) {}

        @Override public void close() {}

        @Override public void handle(Callback[] callbacks) throws UnsupportedCallbackException {
            for (Callback callback : callbacks) {
                switch (callback) {
                    case NameCallback name -> name.setName(System.getenv("LOGIN_USER"));
                    case PasswordCallback password -> password.setPassword(System.getenv("LOGIN_PASSWORD").toCharArray());
                    case OAuthBearerTokenCallback token ->
                        token.token(Subject.current().getPrivateCredentials(OAuthBearerToken.class).iterator().next());
                    default -> throw new UnsupportedCallbackException(callback);
                }
            }
        }
    }

    Map<String, Object> config(Object... pairs) {
        Map<String, Object> m = new HashMap<>();
        m.put("bootstrap.servers", bootstrap);
        m.putAll(login());
        for (int i = 0; i < pairs.length; i += 2) m.put((String) pairs[i], pairs[i + 1]);
        return m;
    }

    KafkaProducer<String, String> producer(Object... pairs) {
        return new KafkaProducer<>(config(pairs), new StringSerializer(), new StringSerializer());
    }

    KafkaConsumer<String, String> consumer(Object... pairs) {
        return new KafkaConsumer<>(config(pairs), new StringDeserializer(), new StringDeserializer());
    }

    /**
     * Makes a topic and returns its whole name, once each leader answers: Kafka tells of a topic before its leaders are ready, and there
     * a producer whose first batch is refused for that and whose second is taken can never send the first (OUT_OF_ORDER_SEQUENCE_NUMBER).
     */
    String topic(String name, int partitions) throws Exception {
        String topic = prefix + "-" + name;
        try (Admin admin = Admin.create(config())) {
            admin.createTopics(List.of(new NewTopic(topic, partitions, (short) 1))).all().get();
            awaitTopic(admin, topic);
            admin.listOffsets(partitions(topic, partitions).stream().collect(Collectors.toMap(tp -> tp, tp -> OffsetSpec.latest()))).all().get();
        }
        return topic;
    }

    /** Kafka answers a creation before its metadata shows the topic. */
    static void awaitTopic(Admin admin, String topic) throws Exception {
        for (var deadline = new Deadline(); !admin.listTopics().names().get().contains(topic); ) {
            deadline.check("topic " + topic + " in the metadata");
        }
    }

    static List<TopicPartition> partitions(String topic, int n) {
        return IntStream.range(0, n).mapToObj(p -> new TopicPartition(topic, p)).collect(Collectors.toList());
    }
}

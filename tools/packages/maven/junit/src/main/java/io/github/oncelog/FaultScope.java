package io.github.oncelog;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** The fault rules, the services and the reads of one running test or test class. */
final class FaultScope {
    /** The scopes that have begun and not ended, oldest first. */
    private static final List<FaultScope> OPEN = new ArrayList<>();

    /** The id of the scope in which a test class is constructed. It takes no rules, because the test may never run. */
    static final String CONSTRUCTOR = "constructor";

    private final String id;
    private final Thread thread = Thread.currentThread();
    private final List<FaultRule> rules = new ArrayList<>();
    private final List<FaultRule> endedEarly = new ArrayList<>();
    private final List<Runnable> endings = new ArrayList<>(); // of the services and the rounds
    private final List<TopicRead> reads = new ArrayList<>();
    private boolean ended;
    private boolean betweenInvocations;

    private FaultScope(String id) {
        this.id = id;
    }

    /** Begins the scope of the test or class with this unique id of JUnit, which runs in the calling thread. */
    static FaultScope begin(String id) {
        FaultScope scope = new FaultScope(id);
        synchronized (OPEN) {
            OPEN.add(scope);
        }
        return scope;
    }

    /** Returns the innermost scope of the calling thread. For a thread that a test has started, it returns the only running test. */
    static FaultScope current() {
        List<FaultScope> open;
        synchronized (OPEN) {
            open = List.copyOf(OPEN);
        }
        List<FaultScope> own = open.stream().filter(scope -> scope.thread == Thread.currentThread()).toList();
        if (!own.isEmpty()) {
            return own.getLast();
        }
        List<FaultScope> innermost = open.stream().filter(scope -> open.stream().noneMatch(scope::contains)).toList();
        if (innermost.isEmpty()) {
            throw new IllegalStateException("no test with @Oncelog is running, so this would never end; put @Oncelog on the test class");
        }
        if (innermost.size() > 1) {
            throw new IllegalStateException("several tests are running; call this method in the thread of the test that it belongs to");
        }
        return innermost.getFirst();
    }

    /** Adds a read to the current scope. It returns false if that has the topic already, or if there is no such scope. */
    static boolean addRead(TopicRead read) {
        FaultScope scope;
        try {
            scope = current();
        } catch (IllegalStateException outsideOfTest) { // Unlike a fault, a read is allowed there.
            return false;
        }
        synchronized (scope) {
            return scope.reads.stream().noneMatch(read::repeats) && scope.reads.add(read);
        }
    }

    /** Checks the reads that all scopes have on one broker, and forgets them. */
    static void endReads(Api api) {
        List<FaultScope> open;
        synchronized (OPEN) {
            open = List.copyOf(OPEN);
        }
        open.forEach(scope -> scope.takeReads(api).forEach(TopicRead::end));
    }

    private synchronized List<TopicRead> takeReads(Api api) {
        List<TopicRead> taken = reads.stream().filter(read -> read.belongsTo(api)).toList();
        reads.removeAll(taken);
        return taken;
    }

    /** Ends the rules that the current scope and those around it have on one broker. It fails if a fault never happened. */
    static void endRules(Api api) {
        FaultScope current = current();
        List<FaultScope> scopes;
        synchronized (OPEN) {
            scopes = OPEN.stream().filter(scope -> scope == current || scope.contains(current)).toList();
        }
        List<FaultRule> rules = scopes.stream().flatMap(scope -> scope.takeRules(api).stream()).toList();
        rules.forEach(FaultRule::endEarly);
        synchronized (current) {
            rules.stream().filter(rule -> rule.failure(true).isEmpty()).forEach(current.endedEarly::add);
        }
        check(rules, true);
    }

    /** Removes the rules of one broker from this scope, so that its end does not report them again, and returns them. */
    private synchronized List<FaultRule> takeRules(Api api) {
        List<FaultRule> taken = rules.stream().filter(rule -> rule.belongsTo(api)).toList();
        rules.removeAll(taken);
        return taken;
    }

    private boolean contains(FaultScope other) {
        return other.id.startsWith(id + "/");
    }

    /** Sets whether this is the scope of a class that JUnit invokes several times, outside of its methods for all tests. */
    synchronized void setBetweenInvocations(boolean between) {
        betweenInvocations = between;
    }

    synchronized FaultRule add(Api api, String rule) throws IOException, InterruptedException {
        requireOpen("fault()", "rule");
        FaultRule added = new FaultRule(api, rule);
        rules.add(added);
        return added;
    }

    synchronized ServiceProcess run(Api api, Command command) throws IOException {
        requireOpen("run()", "service");
        ServiceProcess started = new ServiceProcess(api, command);
        endings.add(started::end);
        return started;
    }

    /** Returns rounds that end with this scope, even if a timeout leaves the thread of the test behind. */
    synchronized Rounds rounds(Api api) {
        requireOpen("eachFault()", "rule");
        Rounds rounds = new Rounds(api);
        endings.add(rounds::end);
        return rounds;
    }

    /** Throws unless this scope would end the thing that a method adds. */
    private void requireOpen(String method, String thing) {
        if (id.equals(CONSTRUCTOR)) {
            throw new IllegalStateException(method + " cannot be called in a constructor; call it in the test, @BeforeEach or @BeforeAll");
        }
        if (betweenInvocations) { // The oldest supported JUnit has no callback for the end of an invocation.
            throw new IllegalStateException(method + " cannot be called before or after an invocation of a parameterized class, "
                    + "because the " + thing + " would last into the next one; call it in the test or in @BeforeEach");
        }
        if (ended) {
            throw new IllegalStateException(
                    "a " + thing + " ends with the body of its test, so call " + method + " in the test or in @BeforeEach");
        }
    }

    /**
     * Ends all rules and then all services, even if a rule fails, and refuses further ones.
     *
     * @param mustHappen whether a fault that never happened is an AssertionError
     */
    synchronized void endBody(boolean mustHappen) {
        ended = true;
        List<FaultRule> all = Stream.concat(rules.stream(), endedEarly.stream()).toList();
        rules.clear();
        endedEarly.clear();
        all.forEach(FaultRule::end);
        endings.reversed().forEach(Runnable::run);
        check(all, mustHappen);
    }

    /** Ends this scope. It is like {@link #endBody} for the rules and services that are left, and checks the reads. */
    synchronized void end(boolean mustHappen) {
        synchronized (OPEN) {
            OPEN.remove(this);
        }
        try {
            endBody(mustHappen);
        } finally {
            reads.forEach(TopicRead::end);
        }
    }

    private static void check(List<FaultRule> ended, boolean mustHappen) {
        List<String> failures = ended.stream().flatMap(rule -> rule.failure(mustHappen).stream()).toList();
        if (!failures.isEmpty()) {
            throw new AssertionError(String.join("\n", failures));
        }
    }
}

import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.SubscriptionPattern;
import org.apache.kafka.common.TopicPartition;

/** What only the new protocol of groups has, or does otherwise. */
public final class GroupCell {
    private final Cells c;

    GroupCell(Cells c) {
        this.c = c;
    }

    /** A member, and the partitions that it has and had. */
    private static final class Member implements ConsumerRebalanceListener {
        final KafkaConsumer<String, String> consumer;
        int changes;

        Member(KafkaConsumer<String, String> consumer) {
            this.consumer = consumer;
        }

        Set<TopicPartition> partitions() {
            consumer.poll(Cells.POLL);
            return new HashSet<>(consumer.assignment());
        }

        @Override public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
            changes++;
        }

        @Override public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
            changes++;
        }
    }

    private Member member(String topic, String instance) {
        var member = new Member(c.consumer("group.protocol", "consumer", "group.id", c.prefix + "-static", "group.instance.id", instance));
        member.consumer.subscribe(List.of(topic), member);
        return member;
    }

    /** A static member that restarts has its partitions again, and the other one does not notice. */
    String restart() throws Exception {
        String topic = c.topic("static", 4);
        var members = new ArrayList<>(List.of(member(topic, "a"), member(topic, "b")));
        for (var deadline = new Cells.Deadline(); !members.stream().map(m -> m.partitions().size()).toList().equals(List.of(2, 2)); ) {
            deadline.check("two partitions each");
        }
        Member other = members.get(0);
        Set<TopicPartition> had = members.get(1).partitions();
        int changes = other.changes;
        members.remove(1).consumer.close();
        members.add(member(topic, "b"));
        for (var deadline = new Cells.Deadline(); !members.get(1).partitions().equals(had); other.partitions()) deadline.check(had + " again");
        Cells.same("changes that the other member saw", changes, other.changes);
        for (Member m : members) m.consumer.close();
        return "the same 2 partitions after a restart";
    }

    /** The broker resolves a regular expression. */
    String regex() throws Exception {
        for (String name : List.of("regex-in-a", "regex-in-b", "regex-out")) c.topic(name, 1);
        try (var consumer = c.consumer("group.protocol", "consumer", "group.id", c.prefix + "-regex")) {
            consumer.subscribe(new SubscriptionPattern(c.prefix + "-regex-in-.*"));
            for (var deadline = new Cells.Deadline(); consumer.assignment().size() != 2; consumer.poll(Cells.POLL)) deadline.check("2 topics");
        }
        return "2 of 3 topics";
    }
}

package io.github.oncelog;

import java.io.IOException;

/** A topic that a test has read or waited for. It is checked for later records when its scope ends, or before its broker stops. */
final class TopicRead {
    private final Api api;
    private final String topic; // empty for a wait until idle
    private boolean ended;

    TopicRead(Api api, String topic) {
        this.api = api;
        this.topic = topic;
    }

    boolean belongsTo(Api broker) {
        return api == broker;
    }

    boolean repeats(TopicRead other) {
        return api == other.api && topic.equals(other.topic);
    }

    /** Prints a note if the topic has got records since it was read. Later calls do nothing. */
    synchronized void end() {
        if (ended) {
            return;
        }
        ended = true;
        try {
            api.checkUnread(topic);
        } catch (IOException | InterruptedException e) {
            if (e instanceof InterruptedException) {
                Thread.currentThread().interrupt();
            }
            String subject = topic.isEmpty() ? "for late records" : "whether " + topic + " has grown since it was read";
            System.err.println("oncelog: note: could not check " + subject + ": " + e);
        }
    }
}

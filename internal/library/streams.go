package library

import "strings"

// IsStreamThread reports whether a client id is that of a group member or a producer of Kafka Streams. An application can set only
// the beginning of these ids.
func IsStreamThread(clientID string) bool { return strings.Contains(clientID, "-StreamThread-") }

// StreamsClientID returns the client id from which Kafka Streams has derived that of one of its threads, or "" for other clients.
func StreamsClientID(clientID string) string {
	origin, _, isThread := strings.Cut(clientID, "-StreamThread-")
	if !isThread {
		return ""
	}
	return origin
}

// IsStreamsTopicOf reports whether topic has the form APPLICATION-NAME-KIND, in which Kafka Streams names its changelogs and
// repartition topics. The caller checks the kind. The id of an application is also that of its group.
func IsStreamsTopicOf(application, topic string) bool {
	rest, found := strings.CutPrefix(topic, application+"-")
	return found && strings.Contains(rest, "-")
}

package story

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/protocol"
)

// OwnClient is the client ID with which oncelog writes the input and reads the output.
const OwnClient = "oncelog-try"

// maxIdentity bounds the name of a record, in bytes.
const maxIdentity = 1000

// Identity returns the name of a record: its key, or its value if the key is empty. A long name is truncated and
// followed by a checksum.
func Identity(key, value []byte) string {
	if len(key) == 0 {
		key = value
	}
	if len(key) <= maxIdentity {
		return string(key)
	}
	return fmt.Sprintf("%s... (%x)", key[:maxIdentity], sha256.Sum256(key))
}

// ReadAt returns the topic, partition and offset at which the program first fetched the record key. read is false if it never did.
func ReadAt(story []Line, key string) (topic string, at Location, read bool) {
	for i := range story {
		if !story[i].HasRecords() {
			continue
		}
		for _, p := range story[i].Parts {
			if n := slices.Index(p.Keys, key); n >= 0 {
				return p.Topic, Location{p.Partition, cmp.Or(p.Offsets[n], p.Offset+int64(n))}, true
			}
		}
	}
	return "", at, false
}

// Written returns the topics that the program produced to, except for inputs and the internal topics of a stream processor.
func Written(story []Line, inputs []string) (topics []string) {
	for i := range story {
		if story[i].API != "Produce" {
			continue
		}
		for _, topic := range story[i].Topics() {
			if !IsState(topic) && !slices.Contains(inputs, topic) && !slices.Contains(topics, topic) {
				topics = append(topics, topic)
			}
		}
	}
	return topics
}

// IsState reports whether topic is a changelog or repartition topic of a stream processor.
func IsState(topic string) bool {
	return protocol.IsChangelog(topic) || protocol.IsRepartition(topic)
}

// Mentions reports whether text equals key or contains it as a whole word, so that order-1 is not found in order-12.
func Mentions(text, key string) bool {
	for from := 0; key != ""; from++ {
		at := strings.Index(text[from:], key)
		if from += at; at < 0 || IsWord(text, from, from+len(key)) {
			return at >= 0
		}
	}
	return text == key
}

// ReplaceWord replaces word, which must not be empty, wherever it stands in text as a whole word.
func ReplaceWord(text, word, with string) string {
	for at := len(text) - len(word); at >= 0; at-- {
		if strings.HasPrefix(text[at:], word) && IsWord(text, at, at+len(word)) {
			text = text[:at] + with + text[at+len(word):]
		}
	}
	return text
}

// IsWord reports whether neither a letter nor a digit adjoins text[from:to].
func IsWord(text string, from, to int) bool {
	before, _ := utf8.DecodeLastRuneInString(text[:from])
	after, _ := utf8.DecodeRuneInString(text[to:])
	return !inWord(before) && !inWord(after)
}

func inWord(r rune) bool {
	return r != utf8.RuneError && (unicode.IsLetter(r) || unicode.IsDigit(r))
}

// A Location is the position of a record in a topic.
type Location struct {
	Partition int32 `json:"partition"`
	Offset    int64 `json:"offset"`
}

// InLine escapes the line breaks and control characters of a key or a value.
func InLine(text string) string { return phrase.Printable(text) }

// ListOf joins up to three names with commas, and appends "and N more" if the total n is larger.
func ListOf(names []string, n int) string {
	const most = 3
	shown := names[:min(len(names), most)]
	return phrase.AndMore(InLine(strings.Join(shown, ", ")), n-len(shown))
}

// A TopicPartition identifies a partition of a topic.
type TopicPartition struct {
	Topic     string
	Partition int32
}

// At returns the TopicPartition with these fields.
func At(topic string, partition int32) TopicPartition { return TopicPartition{topic, partition} }

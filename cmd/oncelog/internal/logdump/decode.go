package logdump

import (
	"bytes"
	"encoding/json"
	"fmt"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/share/store"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication/cluster"
)

// A decoder converts the key and the value of a record of an internal topic into printable values.
type decoder func(key, value []byte) (any, any)

// selectDecoder sets d.decode according to --decode or, for auto, the topic's name.
func (d *dumper) selectDecoder(topic string) error {
	choice := d.flags.decode
	if choice == "auto" {
		switch topic {
		case "__consumer_offsets":
			choice = "offsets"
		case "__transaction_state":
			choice = "transactions"
		case "__share_group_state":
			choice = "shares"
		case cluster.MetadataTopic:
			choice = "metadata"
		default:
			choice = "none"
		}
	}
	switch choice {
	case "none":
		d.decode = nil
	case "offsets":
		d.decode = decodeOffsets
	case "transactions":
		d.decode = decodeTransactions
	case "shares":
		d.decode = decodeShares
	case "metadata":
		d.decode = decodeMetadata
	default:
		return cli.Usage("--decode must be auto, none, offsets, transactions, shares or metadata, not %q", choice)
	}
	return nil
}

// A stored is a kmsg type for a key or value of an internal topic.
type stored interface{ ReadFrom([]byte) error }

// decoded parses raw, a key or value of an internal topic, with into and returns it as one line of JSON. It returns nil
// for nil input, and a description of the error with a hex dump if it fails.
func decoded(raw []byte, into stored) any {
	if raw == nil {
		return nil
	}
	if err := into.ReadFrom(raw); err != nil {
		return fmt.Sprintf("undecodable (%v): % x", err, raw)
	}
	line, err := readable(into)
	if err != nil {
		return fmt.Sprintf("unprintable (%v): % x", err, raw)
	}
	return jsonText(line)
}

// readable encodes a stored value as JSON, with topic ids as Kafka's tools show them and without empty tag sections.
func readable(value stored) ([]byte, error) {
	line, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	var fields any
	decoder := json.NewDecoder(bytes.NewReader(line))
	decoder.UseNumber() // offsets and producer ids have 64 bits
	if err := decoder.Decode(&fields); err != nil {
		return nil, err
	}
	return json.Marshal(tidy(fields))
}

// tidy rewrites the decoded JSON of a kmsg value in place and returns it: topic ids become strings, and empty
// UnknownTags fields are removed.
func tidy(v any) any {
	switch v := v.(type) {
	case map[string]any:
		for name, field := range v {
			list, isList := field.([]any)
			tags, isTags := field.(map[string]any)
			switch {
			case name == "UnknownTags" && isTags && len(tags) == 0:
				delete(v, name)
			case isList && name == "TopicID" && len(list) == len(kadm.TopicID{}):
				v[name] = idOf(list)
			default:
				v[name] = tidy(field)
			}
		}
	case []any:
		for i := range v {
			v[i] = tidy(v[i])
		}
	}
	return v
}

// idOf returns the text form of a topic id that was decoded from JSON as a list of numbers.
func idOf(list []any) string {
	var id kadm.TopicID
	for i, n := range list {
		number, _ := n.(json.Number)
		b, err := number.Int64()
		if err != nil {
			panic(err) // the list was a [16]byte
		}
		id[i] = byte(b)
	}
	return cli.TopicIDText(id)
}

// keyVersion returns the big-endian number in the first two bytes of a key, which identifies the record type, or -1 if
// the key is too short.
func keyVersion(key []byte) int {
	if len(key) < 2 {
		return -1
	}
	return int(key[0])<<8 | int(key[1])
}

// decodeOffsets returns the printable key and value of a __consumer_offsets record. Key versions 0 and 1 are offset
// commits, and 2 is group metadata; others are returned as text.
func decodeOffsets(key, value []byte) (any, any) {
	switch keyVersion(key) {
	case 0, 1:
		k, v := kmsg.NewOffsetCommitKey(), kmsg.NewOffsetCommitValue()
		return decoded(key, &k), decoded(value, &v)
	case 2:
		k, v := kmsg.NewGroupMetadataKey(), kmsg.NewGroupMetadataValue()
		return decoded(key, &k), decoded(value, &v)
	}
	return textOf(key), textOf(value)
}

// decodeTransactions returns the printable key and value of a __transaction_state record. Key version 0 is a
// transactional id; others are returned as text.
func decodeTransactions(key, value []byte) (any, any) {
	if keyVersion(key) != 0 {
		return textOf(key), textOf(value)
	}
	k, v := kmsg.NewTxnMetadataKey(), kmsg.NewTxnMetadataValue()
	return decoded(key, &k), decoded(value, &v)
}

// decodeShares returns the printable key and value of a __share_group_state record. Key version 0 is a snapshot of a
// share partition's state, and 1 is an update.
func decodeShares(key, value []byte) (any, any) {
	s, err := store.Decode(record.Record{Key: key, Value: value})
	if err != nil {
		return textOf(key), fmt.Sprintf("undecodable (%v): % x", err, value)
	}
	if value == nil {
		return s.Key.String(), nil
	}
	line, err := json.Marshal(s)
	if err != nil {
		panic(err) // it has only numbers
	}
	return s.Key.String(), jsonText(line)
}

// decodeMetadata returns the printable key and value of a cluster metadata record, with secrets redacted.
func decodeMetadata(key, value []byte) (any, any) {
	shown, err := cluster.Redact(value, broker.IsSecret)
	if err != nil {
		return textOf(key), fmt.Sprintf("undecodable (%v); not shown, it may have a secret", err)
	}
	return textOf(key), jsonText(shown)
}

// topicOfDir returns the name of the metadata topic if path is that topic's partition directory or a file in it, and "" otherwise.
func topicOfDir(path string) string {
	path, err := filepath.Abs(path)
	metadata := fmt.Sprintf("%x-0", cluster.MetadataTopicID[:])
	if err == nil && (filepath.Base(path) == metadata || filepath.Base(filepath.Dir(path)) == metadata) {
		return cluster.MetadataTopic
	}
	return ""
}

// jsonText is encoded JSON that is printed and marshaled verbatim.
type jsonText []byte

func (t jsonText) String() string               { return string(t) }
func (t jsonText) MarshalJSON() ([]byte, error) { return t, nil }

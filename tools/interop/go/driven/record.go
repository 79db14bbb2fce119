package driven

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"
)

// A Record is a record to send, or one that was received.
type Record struct {
	Partition, Deliveries int32
	Offset                int64
	Timestamp             time.Time
	Key, Value            []byte
	Headers               []Header
}

// A Header is a header of a record.
type Header struct {
	Key   string
	Value []byte
}

// Got prints that the application has received a record.
func (s Settings) Got(r Record) {
	line := fmt.Sprintf("got %d %d", r.Partition, r.Offset)
	if s.Contents {
		line += fmt.Sprintf(" %d %d,%s,%s", r.Deliveries, r.Timestamp.UnixMilli(), encode(r.Key), encode(r.Value))
		for _, h := range r.Headers {
			line += fmt.Sprintf(",%x,%x", h.Key, h.Value)
		}
	}
	fmt.Println(line)
}

func (s Settings) parseValue(word string) Record {
	return Record{Partition: int32(word[len(word)-1]) % s.Partitions, Key: []byte("k"), Value: []byte(word)}
}

func parseRecord(word string) Record {
	fields := strings.Split(word, ",")
	r := Record{Partition: int32(number(fields[0])), Timestamp: time.UnixMilli(number(fields[1]))}
	r.Key, r.Value = decode(fields[2]), decode(fields[3])
	for header := range slices.Chunk(fields[4:], 2) {
		r.Headers = append(r.Headers, Header{string(decode(header[0])), decode(header[1])})
	}
	return r
}

func encode(field []byte) string {
	if field == nil {
		return "-"
	}
	return hex.EncodeToString(field)
}

func decode(field string) []byte {
	if field == "-" {
		return nil
	}
	decoded, err := hex.DecodeString(field)
	if err != nil {
		panic(err)
	}
	return decoded
}

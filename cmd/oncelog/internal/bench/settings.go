package bench

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

// A Kind is a type of benchmark.
type Kind string

const (
	// Produce measures writing, from the time a record is due to its acknowledgment.
	Produce Kind = "produce"
	// Consume measures reading records that the run has written before or, if Records is 0, those that its topic has.
	Consume Kind = "consume"
	// EndToEnd measures from the time a record is due until it is read.
	EndToEnd Kind = "e2e"
	// Txn measures transactions, from the time one is due to the response to its commit or abort, and until read_committed
	// consumers receive it.
	Txn Kind = "txn"
)

// Seconds is a duration that JSON shows as seconds.
type Seconds time.Duration

// MarshalJSON encodes the duration as a fractional number of seconds.
func (s Seconds) MarshalJSON() ([]byte, error) {
	return json.Marshal(time.Duration(s).Seconds())
}

// UnmarshalJSON decodes a fractional number of seconds.
func (s *Seconds) UnmarshalJSON(b []byte) error {
	var seconds float64
	if err := json.Unmarshal(b, &seconds); err != nil {
		return err
	}
	*s = Seconds(seconds * float64(time.Second))
	return nil
}

// Settings holds the parameters of a run. Its report repeats them.
type Settings struct {
	Topic           string  `json:"topic"`              // if empty, the run creates its own and deletes it at the end
	Partitions      int32   `json:"partitions"`         // of the topic
	Replicas        int16   `json:"replication_factor"` // -1 for the broker's default
	Size            int     `json:"size"`               // bytes of a record's value
	Producers       int     `json:"producers"`          // number of producing clients
	Consumers       int     `json:"consumers"`          // number of consuming clients
	Rate            float64 `json:"rate"`               // records or transactions per second of all producers; 0 means as fast as possible
	Warmup          Seconds `json:"warmup_seconds"`     // load before the measured interval
	Duration        Seconds `json:"duration_seconds"`   // if 0, the run ends after Records
	Records         int64   `json:"records"`            // transactions for Txn; if 0, the run ends after Duration
	Acks            string  `json:"acks"`               // all, 1 or 0
	Compression     string  `json:"compression"`        // a key of Codecs
	BatchBytes      int32   `json:"batch_bytes"`        // size of the largest batch
	Linger          Seconds `json:"linger_seconds"`     // how long a batch waits for more records
	MaxBuffered     int     `json:"max_buffered"`       // records that a producer buffers
	TransactionSize int     `json:"transaction_size"`   // for Txn: records in a transaction
	AbortRatio      float64 `json:"abort_ratio"`        // for Txn: share of transactions that are aborted
	ReadBack        bool    `json:"read_back"`          // for Produce: read the records back and check them
	Rack            string  `json:"rack,omitempty"`     // client.rack of the consumers

	// for Txn: how long a producer waits after CONCURRENT_TRANSACTIONS; 0 for the default of franz-go
	TransactionBackoff Seconds `json:"transaction_backoff_seconds,omitempty"`

	AllowRemote bool `json:"-"` // put load on a cluster that is not on this machine
}

// Default returns the default settings for a kind of benchmark.
func Default(kind Kind) Settings {
	s := Settings{
		Partitions: 6, Replicas: -1, Size: 1024, Producers: 1, Consumers: 1, Acks: "all", Compression: "none",
		BatchBytes: 1 << 20, MaxBuffered: 10_000, TransactionSize: 10,
		Warmup: Seconds(time.Second), Duration: Seconds(10 * time.Second),
	}
	switch kind {
	case Consume:
		s.Records, s.Duration, s.Warmup = 500_000, 0, 0
	case EndToEnd:
		s.Rate = 1000
	}
	return s
}

// ErrSettings reports invalid settings.
var ErrSettings = errors.New("invalid settings")

// Check returns an error that wraps ErrSettings if the settings are invalid for the kind of benchmark.
func (s Settings) Check(kind Kind) error {
	bad := func(format string, args ...any) error {
		return fmt.Errorf("%w: %s", ErrSettings, fmt.Sprintf(format, args...))
	}
	_, known := Codecs[s.Compression]
	switch {
	case !known:
		return bad("compression must be none, gzip, snappy, lz4 or zstd, not %q", s.Compression)
	case s.Acks != "all" && s.Acks != "1" && s.Acks != "0":
		return bad("acks must be all, 1 or 0, not %q", s.Acks)
	case s.Partitions < 1:
		return bad("partitions must be at least 1, not %d", s.Partitions)
	case s.Size < headerSize:
		return bad("size must be at least %d, not %d: each record holds its producer and time", headerSize, s.Size)
	case s.Producers < 1 || s.Consumers < 1:
		return bad("producers and consumers must be at least 1, not %d and %d", s.Producers, s.Consumers)
	case s.Rate < 0 || s.Rate > 1e9:
		return bad("rate must be 0 (as fast as possible) to 1e9 a second, not %g", s.Rate)
	case s.Duration < 0 || s.Warmup < 0 || s.Linger < 0 || s.TransactionBackoff < 0:
		return bad("a duration cannot be negative")
	case kind == Consume && s.Records == 0 && s.Topic == "":
		return bad("records cannot be 0 without a topic: consume writes that many records first")
	case s.Records < 0 || s.Records == 0 && s.Duration == 0 && kind != Consume:
		return bad("set records or a duration: they are %d and %v", s.Records, time.Duration(s.Duration))
	case s.MaxBuffered < 1:
		return bad("max-buffered must be at least 1, not %d", s.MaxBuffered)
	case kind == Txn && s.Acks != "all":
		return bad("transactions need acks=all, not %s", s.Acks)
	case s.TransactionSize < 1:
		return bad("transaction-size must be at least 1, not %d", s.TransactionSize)
	case s.AbortRatio < 0 || s.AbortRatio > 1:
		return bad("abort-ratio must be 0 to 1, not %g", s.AbortRatio)
	}
	return nil
}

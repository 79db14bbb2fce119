package txn

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
)

type instantMarkers struct{}

func (instantMarkers) WriteMarker(context.Context, Marker) error { return nil }

// BenchmarkTransaction measures the coordinator's part of a KIP-890 transaction over one partition, including its two
// waits for the previous transaction's markers.
func BenchmarkTransaction(b *testing.B) {
	w := newWorld(b, func(c *Config) {
		c.Markers = instantMarkers{}
		c.Events = event.Sink{}
	})
	p := w.init("a")
	r := AddOrVerifyRequest{TransactionalID: "a", Participants: []Participant{orders(0)}, API: kmsg.Produce, Version: 12}
	b.ReportAllocs()
	for b.Loop() {
		r.ProducerID, r.ProducerEpoch = p.ID, p.Epoch
		if err := w.c.AddOrVerify(b.Context(), r)[0]; err != nil {
			b.Fatal(err)
		}
		next, err := w.end("a", p, true, 5)
		if err != nil {
			b.Fatal(err)
		}
		p = next
	}
}

// BenchmarkEnsure measures AddOrVerify for a partition that is already in the open transaction, as for every batch after the first.
func BenchmarkEnsure(b *testing.B) {
	w := newWorld(b, func(c *Config) { c.Events = event.Sink{} })
	p := w.init("a")
	r := AddOrVerifyRequest{
		TransactionalID: "a",
		ProducerID:      p.ID,
		ProducerEpoch:   p.Epoch,
		Participants:    []Participant{orders(0)},
		API:             kmsg.Produce,
		Version:         12,
	}
	b.ReportAllocs()
	for b.Loop() {
		if err := w.c.AddOrVerify(b.Context(), r)[0]; err != nil {
			b.Fatal(err)
		}
	}
}

package main

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// singles has more records than the 16,384 events that each of the broker's two rings holds at most.
var singles = layout{partitions: 8, each: 2200, size: 100}

// problems fills both rings of events, and then asks for the problems, as a failed test does.
func problems(ctx context.Context, t *trial) (string, error) {
	c, err := t.serve(ctx)
	if err != nil {
		return "", err
	}
	if err := t.fillRings(ctx); err != nil {
		return "", err
	}
	body, err := call(ctx, "GET", c.http, "/api/problems", "")
	if err != nil {
		return "", err
	}
	// A broker that has dropped events says under "unknown" that it could not check all writes.
	var list struct{ Problems, Unknown []json.RawMessage }
	if err := json.Unmarshal(body, &list); err != nil || list.Problems == nil || len(list.Unknown) == 0 {
		return "", fmt.Errorf("the response must list the problems, and say that events are missing: %.300s", body)
	}
	result, err := t.catchUp(ctx, singles, 1)
	return fmt.Sprintf("the problems were listed after %d batches and commits; %s", singles.records(), result), err
}

// fillRings writes each record of singles as its own batch, and commits its offset.
func (t *trial) fillRings(ctx context.Context) error {
	client, err := t.producer(kgo.ManualFlushing())
	if err != nil {
		return err
	}
	defer client.Close()
	if err := createTopic(ctx, client, singles.partitions, nil); err != nil {
		return err
	}
	admin := kadm.NewClient(client)
	for offset := range singles.each {
		if err := produce(ctx, client, singles.partitions, func(p int) *kgo.Record { return singles.record(p, offset) }); err != nil {
			return err
		}
		var offsets kadm.Offsets
		for p := range singles.partitions {
			offsets.AddOffset(topic, int32(p), int64(offset+1), -1)
		}
		if err := admin.CommitAllOffsets(ctx, "billing", offsets); err != nil {
			return fmt.Errorf("commit offset %d: %w", offset+1, err)
		}
	}
	return nil
}

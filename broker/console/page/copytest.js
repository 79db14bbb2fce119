// "Copy as test": turns the faults that the user injected into a Go test that injects them into the same broker.

const quote = JSON.stringify

// withoutID returns a hit of the clicked rules on a producer whose batches had no producer id, if there is one.
function withoutID(clicks, hits) {
  return hits.find(hit => clicks.some(c => c.id === hit.rule) && hit.event.parts?.some(part => hit.api === 'Produce' && part.pid === -1))
}

// asTest returns the test's source for the clipboard. Its first lines list the rules in the format of a rule file. Its client is
// idempotent, as by default, unless a rule hit a client that was not.
export function asTest(clicks, hits, topic, bootstrap, page) {
  const plain = withoutID(clicks, hits)
  return `// The faults, as rules for a file that --faults reads:
//
${clicks.map(c => `//	${c.rule}`).join('\n')}
package delivery_test

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// TestDelivery injects the same faults as you did on ${page}
// and writes a record. It fails if the record is not stored exactly once.
func TestDelivery(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	client, err := kgo.NewClient(
		kgo.SeedBrokers(${quote(bootstrap)}), kgo.ConsumeTopics(${quote(topic)}), kgo.DefaultProduceTopic(${quote(topic)}),${plain ? `
		kgo.DisableIdempotentWrite(), // like ${quote(plain.event.client)}, the client that the fault hit: the broker cannot recognize its retries` : ''}
	)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for _, rule := range []string{
${clicks.map(c => `		${quote(c.rule)},`).join('\n')}
	} {
		inject(ctx, t, rule)
	}
	value := time.Now().Format(time.RFC3339Nano)
	if err := client.ProduceSync(ctx, kgo.StringRecord(value)).FirstErr(); err != nil {
		t.Fatalf("not acknowledged: %v", err)
	}
	if err := client.ProduceSync(ctx, kgo.StringRecord("end of "+value)).FirstErr(); err != nil {
		t.Fatal(err)
	}
	copies := 0
	for ended := false; !ended; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatal(err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if string(r.Value) == value {
				copies++
			}
			ended = ended || string(r.Value) == "end of "+value
		})
	}
	if copies != 1 {
		t.Errorf("the record is stored %d times, want once", copies)
	}
}

// inject puts a rule in force.
func inject(ctx context.Context, t *testing.T, rule string) {
	t.Helper()
	body, err := json.Marshal(map[string]string{"rule": rule})
	if err != nil {
		t.Fatal(err)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, ${quote(page + 'api/faults')}, strings.NewReader(string(body)))
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode >= 300 {
		t.Fatalf("%s: %s", rule, response.Status)
	}
}
`
}

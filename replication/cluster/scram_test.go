package cluster

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kerr"
)

func TestScramUsers(t *testing.T) {
	one, two := ScramCredential{Salt: []byte("a"), Iterations: 4096}, ScramCredential{Salt: []byte("b"), Iterations: 4096}
	img := state(
		command{SetScram: &ScramAlteration{User: "alice", Mechanism: "SCRAM-SHA-256", Credential: &one}},
		command{SetScram: &ScramAlteration{User: "alice", Mechanism: "SCRAM-SHA-512", Credential: &one}},
		command{SetScram: &ScramAlteration{User: "bob", Mechanism: "SCRAM-SHA-256", Credential: &one}},
	)
	commands, why := decideScram(img, []ScramAlteration{
		{User: "alice", Mechanism: "SCRAM-SHA-256", Credential: &two},
		{User: "alice", Mechanism: "SCRAM-SHA-512", Credential: &one}, // unchanged
		{User: "bob", Mechanism: "SCRAM-SHA-256"},
		{User: "bob", Mechanism: "SCRAM-SHA-512"},
	})
	if len(commands) != 2 || why[0].Code != 0 || why[2].Code != 0 || why[3].Code != kerr.ResourceNotFound.Code {
		t.Errorf("%d commands, refused %+v", len(commands), why)
	}
	dirty := map[part]struct{}{}
	for _, c := range commands {
		img.apply(c, 9, dirty)
	}
	want := []*ScramUser{{Name: "alice", Credentials: map[string]ScramCredential{"SCRAM-SHA-256": two, "SCRAM-SHA-512": one}}}
	if first, ok := img.FirstScram("SCRAM-SHA-512"); !ok || !first.equal(one) {
		t.Errorf("the first credential is %+v, %v", first, ok)
	}
	if diff := cmp.Diff(want, img.ScramUsers()); diff != "" {
		t.Error(diff)
	}
	stored := newImage()
	for p := range dirty {
		if value := img.encodePart(p); value != nil {
			if err := stored.decodePart(p, value); err != nil {
				t.Fatal(err)
			}
		}
	}
	if diff := cmp.Diff(want, stored.ScramUsers()); diff != "" {
		t.Errorf("from the state file: %s", diff)
	}
}

package broker

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/replication/cluster"
)

// A broker that was paused can learn of the start of a request, and never of its end.
func TestALateChangeEndsWithoutItsSecondNotice(t *testing.T) {
	for name, end := range map[string]func(*core){
		"after a short time": func(*core) { <-time.After(2 * time.Second) },
		"at a reset":         func(b *core) { b.beginReset(t.Context()) },
	} {
		synctest.Test(t, func(t *testing.T) {
			b := &core{strict: new(strictMode), topics: new(topics)}
			b.topics.set.Store(new(topicSet))
			b.strict.topics.apply(lateNotice{Request: "r", Begins: []string{"t"}}, new(cluster.Image), maxPeerChangeTime)
			_, before := b.strict.topics.shown("t", cluster.UUID{1})
			end(b)
			if _, after := b.strict.topics.shown("t", cluster.UUID{1}); !before || after {
				t.Errorf("%s: late before %v, and after %v", name, before, after)
			}
		})
	}
}

package registry

import (
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/protocol/event"
)

// A recordingWorld is a world whose broker records events.
type recordingWorld struct {
	*world
	ring *event.Ring
}

func (w recordingWorld) Events() *event.Ring { return w.ring }
func (recordingWorld) NodeID() int32         { return 1 }

func TestADroppedRuleSetIsReported(t *testing.T) {
	const (
		rules    = `[{"name":"positive","kind":"CONDITION","type":"CEL","mode":"WRITE","expr":"message.cents > 0"}]`
		register = `POST /subjects/a/versions {"schema":"\"int\"","ruleSet":`
	)
	for request, want := range map[string]int{
		register + `{"domainRules":` + rules + `}}`:                         1,
		register + `{"migrationRules":` + rules + `}}`:                      1,
		`PUT /config {"defaultRuleSet":{"domainRules":` + rules + `}}`:      1,
		`PUT /config/a {"overrideRuleSet":{"encodingRules":` + rules + `}}`: 1,
		register + `null}`: 0,
		register + `{"domainRules":[],"migrationRules":null}}`:                                                 0,
		`POST /compatibility/subjects/a/versions {"schema":"\"int\"","ruleSet":{"domainRules":` + rules + `}}`: 0,
	} {
		var log strings.Builder
		w := recordingWorld{newWorld(t), event.NewRing(10)}
		words := strings.SplitN(request, " ", 3)
		status, body := ask(New(func() Broker { return w }, slog.New(slog.NewTextHandler(&log, nil))), words[0], words[1], words[2])
		warnings, events := strings.Count(log.String(), "without its rule set"), w.ring.Aside(event.RuleSetDropped, 0)
		if status != http.StatusOK || warnings != want || len(events) != want {
			t.Errorf("%s: %d %s, with %d warnings and %d events; want %d of each", request, status, body, warnings, len(events), want)
		}
	}
}

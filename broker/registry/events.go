package registry

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"

	"github.com/oncelog/oncelog/internal/lazy"
	"github.com/oncelog/oncelog/internal/library"
	"github.com/oncelog/oncelog/protocol/event"
)

// An eventBroker is a Broker that can record events, as *broker.Broker does.
type eventBroker interface {
	Events() *event.Ring
	NodeID() int32
}

// report emits an event if a request was refused with the error refusal, or has registered a schema. oncelog's own requests
// within the process, such as those that decode records for the console, get none.
func (g *Registry) report(r *http.Request, refusal *apiError) {
	hasGivenUp := refusal != nil && r.Context().Err() != nil // the client gets no response
	if refusal == nil && r.Method != http.MethodPost || hasGivenUp || r.UserAgent() == library.Own {
		return
	}
	e, wish := describe(r)
	switch {
	case refusal != nil:
		e.State = event.SchemaRefused
		if refusal.status() == http.StatusNotFound {
			e.State = event.SchemaNotFound
		}
		e.Reason = fmt.Sprintf("responded with %d to %s: %s", refusal.status(), wish, cmp.Or(refusal.summary, refusal.Message))
	case e.Action == event.RegisterSchema:
		e.State, e.Reason = event.SchemaRegistered, "accepted "+wish
	default:
		return
	}
	g.emit(&e)
}

// emit records e, if a broker is running that records events.
func (g *Registry) emit(e *event.Event) {
	if b, ok := g.broker().(eventBroker); ok {
		b.Events().Sink(b.NodeID()).Add(e)
	}
}

// describe returns an event with the client, the resource and the action of r, and a phrase for r.
func describe(r *http.Request) (e event.Event, wish string) {
	e = event.Of(event.Registry)
	e.Software, wish = r.UserAgent(), r.Method+" "+r.URL.Path
	to, req, err := find(r.Method, r.URL)
	if err != nil {
		return e, wish
	}
	if id := cmp.Or(req.path["id"], req.path["guid"]); id != "" {
		e.Resource = "schema:" + id
	} else if req.path["subject"] != "" {
		e.Resource = "subject:" + req.subject().String()
	}
	switch first, _, _ := strings.Cut(to.path, "/"); {
	case to.method == http.MethodDelete:
		e.Action = event.DeleteSchema
	case to.method == http.MethodPut:
	case to.changes():
		e.Action, wish = event.RegisterSchema, "a registration"
	case first == "config", first == "mode":
		e.Action = event.ReadSetting
	case first == "subjects", first == "compatibility":
		e.Action = event.FindSchema
	}
	return e, wish
}

// description matches the sentence in a message about an incompatibility, which each kind of schema quotes in its own way.
var description = lazy.Regexp(`description:['"](.*?)['"](?:, additionalInfo|}$)`)

// errIncompatible returns the error for a schema that cannot follow those of the subject s. messages is the result of a check.
func errIncompatible(s subject, messages []string) error {
	err := fail(codeIncompatibleSchema,
		"Schema being registered is incompatible with an earlier schema for subject \"%s\", details: [%s]", s, strings.Join(messages, ", "))
	first := messages[0]
	if match := description().FindStringSubmatch(first); match != nil {
		first = match[1]
	}
	err.summary = "The schema is incompatible with an earlier one. " + first
	return err
}

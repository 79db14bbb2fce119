package account

import (
	"cmp"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// registryLines returns a line for each subject or schema id about which the registry has refused a request, or whose absence has
// made a test send JSON text.
func (p *period) registryLines() (lines []Line) {
	const maxFacts = 2
	var resources tally
	facts := map[string][]*history.Event{}
	all := inPeriod(p, p.History.Aside(event.Registry))
	for i, e := range all {
		if e.State != event.SchemaRegistered && !isRoutine(e, all[i+1:]) && p.selectsResource(e.Resource) {
			resources.add(e.Resource, 1)
			facts[e.Resource] = append(facts[e.Resource], e)
		}
	}
	for _, resource := range resources.names {
		line := Line{Kind: AboutRegistry, Subject: cmp.Or(strings.Replace(resource, ":", " ", 1), "registry")}
		var reasons tally
		for _, e := range slices.Backward(facts[resource]) {
			line.include(e.At)
			reasons.add("the registry "+strings.TrimSuffix(e.Reason, "."), 1)
		}
		clauses := reasons.names[:min(len(reasons.names), maxFacts)]
		slices.Reverse(clauses)
		if more := len(reasons.names) - maxFacts; more > 0 {
			clauses = slices.Insert(clauses, 0, "(not shown: "+phrase.Count(more, "earlier fact")+")")
		}
		if last := history.Newest(facts[resource]); slices.ContainsFunc(history.After(all, last), registers(resource)) {
			clauses = append(clauses, "a registration succeeded afterwards")
		}
		line.Text = strings.Join(clauses, "; ")
		lines = append(lines, line)
	}
	return lines
}

func registers(resource string) func(*history.Event) bool {
	return func(e *history.Event) bool { return e.State == event.SchemaRegistered && e.Resource == resource }
}

// isRoutine reports whether e is a 404 that is part of the work of correct clients: a subject has no setting of its own, a cleanup
// finds nothing to delete, or a serializer looks for its schema before it registers it. later has the events that follow e.
func isRoutine(e *history.Event, later []*history.Event) bool {
	if e.State != event.SchemaNotFound {
		return false
	}
	isOwnRegistration := func(o *history.Event) bool {
		return o.Action == event.RegisterSchema && o.Resource == e.Resource && o.Software == e.Software
	}
	return e.Action == event.ReadSetting || e.Action == event.DeleteSchema ||
		e.Action == event.FindSchema && slices.ContainsFunc(later, isOwnRegistration)
}

// selectsResource reports whether the scope includes a resource of the registry. A topic selects the subjects of its keys and values.
func (p *period) selectsResource(resource string) bool {
	isOf := func(topic string) bool {
		return resource == "subject:"+topic+"-key" || resource == "subject:"+topic+"-value"
	}
	return p.selectsAll() || slices.ContainsFunc(p.Scope.Topics, isOf)
}

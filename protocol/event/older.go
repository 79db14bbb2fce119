package event

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Upgrade fills in, in place, the fields that earlier releases reported only in texts. all must be
// the events of one broker or cluster, oldest first. No other code may parse these texts.
func Upgrade(all []Event) {
	var members []string
	ports := connections{starts: map[int32]int{}, ports: map[connection]int32{}}
	for i := range all {
		e := &all[i]
		ports.upgrade(e)
		switch e.Kind {
		case Fault:
			upgradeFault(e)
			upgradeTransit(e)
		case Group:
			upgradeMember(e)
			members = append(members, e.Member, e.Replaces)
		case Request:
			if name, ok := strings.CutPrefix(e.Reason, `topic "`); ok && e.Topic == "" {
				e.Topic, _, _ = strings.Cut(name, `"`)
			}
		case Refused:
			if e.RealCode == 0 && strings.Contains(e.Reason, "("+kerr.ConcurrentTransactions.Message+")") {
				e.RealCode = kerr.ConcurrentTransactions.Code
			}
			named := func(id string) bool { return id != "" && strings.Contains(e.Reason, id) }
			if at := slices.IndexFunc(members, named); e.Group != "" && e.Member == "" && at >= 0 {
				e.Member = members[at]
			}
		}
	}
	for i := range all {
		if all[i].Kind == Fault && all[i].Port == 0 {
			all[i].Port = portOfFault(all, i)
		}
	}
}

// A connection identifies a client connection. A broker's connection numbers restart each time it starts.
type connection struct {
	node  int32
	start int
	conn  int64
}

// connections assigns a synthetic port to each connection, because earlier releases did not report ports.
type connections struct {
	starts map[int32]int // by node
	ports  map[connection]int32
}

func (c *connections) upgrade(e *Event) {
	if e.Kind == Broker && e.State == "started" {
		c.starts[e.Node]++
	}
	if e.Port != 0 || e.Kind == Fault || e.Conn < 0 {
		return
	}
	of := connection{e.Node, c.starts[e.Node], e.Conn}
	if c.ports[of] == 0 {
		c.ports[of] = int32(len(c.ports)) + 1
	}
	e.Port = c.ports[of]
}

// upgradeFault sets Rule, Outcome and Lasting of an old Fault event by parsing a Reason such as "rule 1: lose-answer
// api=Produce times=1: the broker answered NONE, but ...".
func upgradeFault(e *Event) {
	id, rest, ok := strings.Cut(strings.TrimPrefix(e.Reason, "rule "), ": ")
	if !ok || e.Rule != "" {
		return
	}
	e.Rule = id
	_, e.Outcome, _ = strings.Cut(rest, ": ")
	e.Outcome = strings.Replace(e.Outcome, "answered NONE", "answered ok", 1)
	e.Lasting = e.Outcome == "held"
}

// upgradeTransit sets Forwarded and Delivered of a Fault event of the releases up to 0feceaf4, from the rule's action and text.
func upgradeTransit(e *Event) {
	if e.Forwarded != "" || e.API < 0 {
		return
	}
	atResponse := strings.Contains(e.Reason, " at=answer")
	e.Forwarded = Passed
	switch e.State {
	case "drop":
		e.Forwarded, e.Delivered = Dropped, Dropped
	case "lose-answer", "close":
		e.Delivered = Dropped
	case "duplicate":
		e.Forwarded, e.Delivered = Repeated, Passed
	case "delay", "hold", "reorder":
		if atResponse && e.Action != NoResponse {
			e.Delivered = Delayed
		} else {
			e.Forwarded = Delayed
		}
	case "error":
		e.Delivered = Replaced
		if !atResponse {
			e.Forwarded = Dropped
		}
	}
	switch e.Action {
	case NoResponse:
		e.Delivered = ""
	case Disconnect:
		e.Delivered = Dropped
	}
}

// upgradeMember sets Member, Replaces and Assigned of an old Group event by parsing a Reason such as "member A takes
// the place of B: ..." or "member A gets orders-0".
func upgradeMember(e *Event) {
	text, ok := strings.CutPrefix(e.Reason, "member ")
	if !ok || e.Member != "" {
		return
	}
	e.Member, text, _ = strings.Cut(text, " ")
	e.Assigned = strings.Contains(" "+text, " gets ")
	if _, replaced, ok := strings.Cut(text, "takes the place of "); ok {
		replaced, _, _ = strings.Cut(replaced, " ")
		e.Replaces = strings.TrimRight(replaced, ",:")
	}
}

// portOfFault returns the client port of the request that the Fault event all[at] hit, found by its correlation id, or
// a unique synthetic port if the broker has no event for it. Faults that hold a request back are reported before the
// broker's events, the others after them. The broker receives a held request when it is released, which is reported by
// another Fault event for the same proxy connection.
func portOfFault(all []Event, at int) int32 {
	fault := &all[at]
	step := -1
	switch fault.State {
	case "drop": // the broker did not get it
		return int32(1<<30 + at)
	case "hold", "delay", "reorder":
		step = 1
		for i := range all {
			if o := &all[i]; i > at && o.Kind == Fault && o.Rule == fault.Rule && o.Conn == fault.Conn && o.Correlation == fault.Correlation {
				at = i
			}
		}
	}
	for i := at + step; i >= 0 && i < len(all); i += step {
		e := &all[i]
		if e.Kind != Fault && e.Correlation == fault.Correlation && e.API == fault.API && e.Client == fault.Client && e.Node == fault.Node {
			return e.Port
		}
	}
	return int32(1<<30 + at)
}

package fault

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/internal/spelling"
)

// An Act is the action of a rule, named by the rule's first word.
type Act string

// Faults that affect a request in transit.
const (
	// Drop loses the request before it reaches the broker.
	Drop Act = "drop"
	// LoseAnswer lets the broker handle the request, and discards its response.
	LoseAnswer Act = "lose-response"
	// Duplicate sends the same bytes once more, later and on a new connection.
	Duplicate Act = "duplicate"
	// Delay holds the request, or its response, for a while.
	Delay Act = "delay"
	// Reorder holds the request until others have overtaken it.
	Reorder Act = "reorder"
	// Close closes the connection after the request has been forwarded, so that the client does not know its outcome, or
	// in the middle of its response.
	Close Act = "close"
	// Hold holds the request until it is released (Set.Next).
	Hold Act = "hold"
	// Error responds with an error code instead of the broker, or overwrites the codes of the broker's response.
	Error Act = "error"
)

// Faults that affect brokers and transactions rather than a request. A rule without api= acts immediately. A rule with
// api= acts when it hits a request: before the request is forwarded or, with at=response, after the broker has responded.
const (
	// HoldCoordinator keeps transactions whose outcome is decided from completing.
	HoldCoordinator Act = "hold-coordinator"
	// HoldMarkers keeps the markers of such transactions from being written.
	HoldMarkers Act = "hold-markers"
	// SlowDisk delays each write and sync of a broker.
	SlowDisk Act = "slow-disk"
	// FailDisk makes the writes and syncs of a broker fail.
	FailDisk Act = "fail-disk"
	// Pause blocks all network traffic to and from a broker.
	Pause Act = "pause"
	// Isolate cuts a broker off from the other brokers. Clients still reach it.
	Isolate Act = "isolate"
	// Kill stops a broker abruptly.
	Kill Act = "kill"
	// Clock advances the time for transactions, transactional IDs and groups.
	Clock Act = "clock"
	// BumpEpoch fences the producer of a transactional ID, as the start of a newer producer does.
	BumpEpoch Act = "bump-epoch"
	// Expire aborts a transaction as its timeout does.
	Expire Act = "expire"
)

// An actKind describes an act, including the keys that it accepts besides those that match and count.
type actKind struct {
	keys   []string
	does   string // its effect on a request, in words
	apart  bool   // done to brokers or transactions, not to a request
	inside bool   // requires access to a broker's internals
}

var kinds = map[Act]actKind{
	Drop:            {keys: []string{"then"}, does: "does not reach the broker"},
	LoseAnswer:      {keys: []string{"then"}, does: "loses its response"},
	Duplicate:       {keys: []string{"after"}, does: "is sent twice"},
	Delay:           {keys: []string{"for", "at"}, does: "is delayed"},
	Reorder:         {keys: []string{"behind", "for"}, does: "waits until others overtake it"},
	Close:           {keys: []string{"at"}, does: "loses its connection"},
	Hold:            {keys: []string{"for"}, does: "waits until it is released"},
	Error:           {keys: []string{"code", "at"}, does: "gets an error"},
	UnknownID:       {does: "for a schema by its id gets the response that the schema does not exist"},
	HoldCoordinator: {apart: true, inside: true, keys: []string{"for", "at"}},
	HoldMarkers:     {apart: true, inside: true, keys: []string{"for", "at"}},
	SlowDisk:        {apart: true, inside: true, keys: []string{"by", "for", "at"}},
	FailDisk:        {apart: true, inside: true, keys: []string{"as", "for", "at"}},
	Pause:           {apart: true, inside: true, keys: []string{"for", "at"}},
	Isolate:         {apart: true, inside: true, keys: []string{"for", "at"}},
	Kill:            {apart: true, inside: true, keys: []string{"for", "at"}},
	Clock:           {apart: true, inside: true, keys: []string{"by", "at"}},
	BumpEpoch:       {apart: true, keys: []string{"at"}},
	Expire:          {apart: true, inside: true, keys: []string{"at"}},
}

// Apart reports whether the fault action a affects brokers or transactions, as kill does, rather than a request in transit.
func (a Act) Apart() bool { return kinds[a].apart }

// breaksBroker reports whether the fault action a affects a broker or its disk. Such a fault has
// happened as soon as it begins, whether or not a client meets it.
func (a Act) breaksBroker() bool {
	return slices.Contains([]Act{Kill, Pause, Isolate, SlowDisk, FailDisk}, a)
}

// Inside reports whether the fault action a requires access to the internals of an oncelog broker.
func (a Act) Inside() bool { return kinds[a].inside }

// actOf returns the act with the given name, or an error that suggests valid names.
func actOf(name string) (Act, error) {
	act := Act(name)
	if _, ok := kinds[act]; ok {
		return act, nil
	}
	var all []string
	for _, a := range slices.Sorted(maps.Keys(kinds)) {
		all = append(all, string(a))
	}
	if meant := spelling.Nearest(name, slices.Values(all)); meant != "" {
		return "", fmt.Errorf("unknown fault %q; did you mean %s?", phrase.Shorten(name, maxQuoted), meant)
	}
	return "", fmt.Errorf("unknown fault %q; the faults are %s", phrase.Shorten(name, maxQuoted), strings.Join(all, ", "))
}

// Sentence describes the fault rule in words, such as "the next Produce request loses its response". For a rule that is
// too complex for that, it returns the rule's text.
func (r *Rule) Sentence() string {
	does := kinds[r.Act].does
	if does == "" || r.Nth > 1 || r.Times > 1 || r.Chance > 0 || r.Per != "all" {
		return r.String()
	}
	words := []string{"the next"}
	if r.Times == 0 {
		words = []string{"each"}
	}
	if apis := r.apis(); apis != "" {
		words = append(words, strings.ReplaceAll(apis, ",", " or "))
	}
	words = append(words, "request")
	for _, k := range keys {
		if value := k.get(r); value != "" && k.name != "api" && slices.Contains(matching, k.name) {
			words = append(words, "with "+k.name+"="+value)
		}
	}
	if r.Idle == "no" {
		words = append(words, "that is not idle")
	}
	return strings.Join(append(words, does), " ")
}

// maxQuoted is how many bytes of its input an error quotes.
const maxQuoted = 60

package pages

import (
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A move is something that a learner can do: press a button, edit a field, wait for a lock to expire, or reload the page.
type move struct {
	button, card string // card is a broker's id, "crown", or "" for any button with that name
	field, value string
}

var (
	reload   = move{button: "reload"}
	tooSlow  = move{button: "wait"}
	sentence = regexp.MustCompile(`[^.]+\.`)
)

func (m move) String() string {
	if m.field != "" {
		return m.field + "=" + m.value
	}
	return strings.TrimSuffix(m.button+"@"+m.card, "@")
}

// plainly rewrites the instructions that do not name their buttons.
var plainly = strings.NewReplacer(
	"Now send a record with the key `tom`", "Type `tom` and press *Send*",
	"Start a second consumer", "*Start another consumer*",
	"Send a record to each *Partition*: 0, 1 and 2", "Partition *0* *Send* Partition *1* *Send* Partition *2* *Send*",
	"Stop one of the consumers", "*Stop*",
	"Send another record, to Partition *1*", "Partition *1* *Send*",
	"*Commit* or *Abort*", "*Commit*",
	"*Send* twice", "*Send* *Send*",
	"Repeat step 2, both times with *Start with transactions*",
	"*Send* *Start with transactions* *Process* *Crash* *Start with transactions* *Process* *Commit*",
	"Send and take another record, but be too slow: when its lock has expired, take it again", "*Send* *Take a record* *wait* *Take a record*",
	"and take it again, until no worker gets it", "*Take a record*",
	"do nothing for 15 s", "*wait*",
	"on the card with the crown", "on broker crown",
	" into the field *Key*", "", "*lag*", "",
)

var instruction = regexp.MustCompile(`\*Idempotent\* (on|off)|(acks|Partition|Transaction|From) \*([^*]+)\*|[Tt]ype .(\w+).|` +
	`[Cc]hoose .(read_\w+).|\*([^*]+)\*(?: on broker (\w+))?`)

var fieldIDs = map[string]string{"acks": "send-acks", "Partition": "send-partition", "Transaction": "send-transaction", "From": "read-from"}

// movesIn returns the moves that a text asks for, in their order.
func movesIn(text string) (moves []move) {
	for _, m := range instruction.FindAllStringSubmatch(plainly.Replace(text), -1) {
		switch {
		case m[1] != "":
			moves = append(moves, move{field: "send-idempotent", value: map[string]string{"on": "true", "off": "false"}[m[1]]})
		case m[2] != "":
			moves = append(moves, move{field: fieldIDs[m[2]], value: strings.TrimPrefix(m[3], "leave ")})
		case m[4] != "":
			moves = append(moves, move{field: "send-key", value: m[4]})
		case m[5] != "":
			moves = append(moves, move{field: "read-isolation", value: m[5]})
		default:
			moves = append(moves, move{button: m[6], card: m[7]})
		}
	}
	return moves
}

// buttonsFor returns the buttons on the screen that a move can mean.
func (w *world) buttonsFor(m move) []button {
	broker := number(m.card)
	if m.card == "crown" {
		broker = w.log(0).Leader
	}
	return selected(w.Buttons, func(b button) bool { return b.Name == m.button && (m.card == "" || b.Broker == broker) })
}

// offers reports whether the screen allows a move.
func (w *world) offers(m move) bool {
	if m.field == "" {
		return m == reload || m == tooSlow || len(w.buttonsFor(m)) > 0
	}
	f, ok := w.Fields[m.field]
	return ok && (len(f.Options) == 0 || slices.Contains(f.Options, m.value))
}

// typed has the values that a learner gives the fields without options.
var typed = map[string][]string{
	"send-key": {"", "anna", "tom", "kim", "eve"}, "send-value": {"order-{n}", "same"}, "send-idempotent": {"true", "false"},
}

// outside lists the actions of buttons that leave the lesson, or that its style sheet hides.
var outside = []string{"demo", "more", "copy", "broker"}

// anyMove returns one of all moves that the screen offers. It prefers Send, which gives the others their effect.
func (w *world) anyMove(random *rand.Rand) move {
	if random.IntN(16) == 0 {
		return reload
	}
	var moves []move
	for _, b := range selected(w.Buttons, func(b button) bool { return !slices.Contains(outside, b.Action) }) {
		moves = append(moves, move{button: b.Name, card: strings.TrimPrefix(strconv.Itoa(b.Broker), "0")})
		if b.Action == "send" || b.Action == "command" {
			moves = append(moves, final(moves))
		}
	}
	for _, id := range slices.Sorted(maps.Keys(w.Fields)) {
		values := selected(slices.Concat(w.Fields[id].Options, typed[id]), func(v string) bool { return v != w.Fields[id].Value })
		if len(values) > 0 {
			moves = append(moves, move{field: id, value: values[random.IntN(len(values))]})
		}
	}
	if strings.Contains(w.Clients, "locked for") {
		moves = append(moves, tooSlow)
	}
	if len(moves) == 0 {
		return reload
	}
	return moves[random.IntN(len(moves))]
}

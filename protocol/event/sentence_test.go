package event_test

import (
	"bufio"
	"encoding/json"
	"flag"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/internal/testing/scenario"
	"github.com/oncelog/oncelog/protocol/event"
)

var golden = flag.Bool("golden", false, "rewrite the golden files")

// Every field of an Event survives a round trip through JSON.
func TestAllFieldsAreReadAsTheyAreWritten(t *testing.T) {
	for i := range reflect.TypeFor[event.Event]().NumField() {
		e := event.Of(event.Fault)
		field := reflect.ValueOf(&e).Elem().Field(i)
		name := reflect.TypeFor[event.Event]().Field(i).Name
		switch field.Kind() {
		case reflect.String:
			field.SetString("a")
		case reflect.Bool:
			field.SetBool(true)
		case reflect.Uint8, reflect.Uint64:
			field.SetUint(3)
		default:
			field.SetInt(3000)
		}
		b, err := json.Marshal(e)
		if err != nil {
			t.Fatal(err)
		}
		var again event.Event
		if err := json.Unmarshal(b, &again); err != nil || again != e {
			t.Errorf("%s: %+v, want %+v, %v", name, again, e, err)
		}
	}
}

// Upgrade fills in the event fields that releases up to 2a4c054 stored only in sentences, and the upgraded events print
// in the current wording.
func TestEventsOfEarlierReleases(t *testing.T) {
	f, err := os.Open("testdata/2a4c054.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var all []event.Event
	for lines := bufio.NewScanner(f); lines.Scan(); {
		var e event.Event
		if err := json.Unmarshal(lines.Bytes(), &e); err != nil {
			t.Fatal(err)
		}
		all = append(all, e)
	}
	event.Upgrade(all)
	at := map[uint64]*event.Event{}
	var text strings.Builder
	for i := range all {
		at[all[i].N] = &all[i]
		text.WriteString(all[i].String() + "\n")
	}
	same := func(a, b uint64) bool {
		one, ok := at[a].RequestID()
		other, _ := at[b].RequestID()
		return ok && one == other
	}
	for what, ok := range map[string]bool{
		"a lost answer belongs to its batch":       same(10, 13) && same(10, 12) && at[13].Rule == "1" && at[13].Outcome != "",
		"a dropped request has no other event":     !same(17, 18),
		"a request that was held back":             same(22, 24) && same(23, 24) && at[22].Lasting && !at[23].Lasting,
		"the name of a topic that was refused":     at[31].Topic == "a_b",
		"a member that left":                       at[154].Member != "" && !at[154].Assigned,
		"a member that takes the place of another": at[170].Member == "till-2" && at[170].Replaces == "till-1",
		"a member that gets a partition":           at[171].Member == "two" && at[171].Assigned,
		"the member of a refused request":          at[172].Member == "till-1",
	} {
		if !ok {
			t.Error(what)
		}
	}
	scenario.Compare(t, "testdata/sentences.txt", text.String(), *golden)
}

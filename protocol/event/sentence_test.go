package event_test

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol/event"
)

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

// franz-go has another name than Kafka for error 6, also in the texts of its errors.
func TestAnErrorHasKafkasNameInJSONAndInText(t *testing.T) {
	ring, e := event.NewRing(8), event.Of(event.Refused)
	e.Code, e.Reason = kerr.NotLeaderForPartition.Code, "no leader: "+kerr.NotLeaderForPartition.Error()
	ring.Sink(1).Add(&e)
	written := string(ring.Kept()[0].AppendJSON(nil))
	if strings.Contains(written, "FOR_PARTITION") || strings.Count(written, "NOT_LEADER_OR_FOLLOWER") != 3 {
		t.Errorf("%s, want NOT_LEADER_OR_FOLLOWER in the reason, and twice in the text", written)
	}
}

package console_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/console"
)

func TestReadersFollowTheEvents(t *testing.T) {
	synctest.Test(t, testReadersFollowTheEvents)
}

func testReadersFollowTheEvents(t *testing.T) {
	r := &rig{T: t, broker: brokertest.Start(t, brokertest.Options{Properties: map[string]string{"broker.rack": "a"}})}
	if err := r.broker.Send(t.Context(), "t", "a"); err != nil {
		t.Fatal(err)
	}
	ring := event.NewRing(4) // only the test adds events to it
	r.page = console.New(console.Config{Client: r.client(), Events: ring})
	t.Cleanup(r.page.Close)
	emit := func(kind event.Kind, node int32, state string) {
		e := event.Of(kind)
		e.Topic, e.Partition = "t", 0
		e.Client, e.Rack = "shop", "b"
		e.Conn, e.State = 7, state
		ring.Sink(node).Add(&e)
	}
	want := func(when, want string) {
		t.Helper()
		if got := fmt.Sprint(r.state().Topics[0].Partitions[0].Readers); got != want {
			t.Errorf("%s: readers %s, want %s", when, got, want)
		}
	}
	emit(event.Reader, 1, event.Redirected)
	emit(event.Reader, 2, event.AtFollower)
	want("redirected", "[{shop b 2 7}]")
	emit(event.Reader, 2, event.Returned)
	emit(event.Reader, 1, event.AtLeader)
	want("returned", "[{shop b 1 7}]")
	emit(event.Broker, 1, "killed")
	want("its broker was killed", "[]")
	emit(event.Reader, 2, event.AtFollower)
	want("back", "[{shop b 2 7}]")
	emit(event.Reader, 2, event.Left)
	for range 4 {
		emit(event.Commit, 1, "")
	}
	want("the ring has dropped its departure", "[]")
}

package fault

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/protocol/event"
)

// A fault rule that needs no request, such as "pause node=2", fires when it is added and affects no request. Its fault
// lasts until its duration expires or the rule is removed.
func TestARuleThatActsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, ring := new(Set), event.NewRing(0)
		s.Tell(ring)
		for line, end := range map[string]func(id string){
			"pause node=2 for=5s": func(string) { time.Sleep(5 * time.Second) },
			"pause node=2": func(id string) {
				if err := s.Remove(id); err != nil {
					t.Error(err)
				}
			},
		} {
			id, err := s.Add(parse(t, line))
			if err != nil {
				t.Fatal(err)
			}
			if s.Decide(produced("app", "orders", 0)) != nil || s.Wants(0) {
				t.Errorf("%s: a request was hit", line)
			}
			hit, err := s.AtOnce(t.Context())
			if err != nil || hit.RuleID != id || hit.Event.Node != 2 || hit.API != "" {
				t.Fatalf("%s: %+v, %v", line, hit, err)
			}
			hit.Begin("it is paused")
			if got := s.List()[len(s.List())-1]; got.Hits != 1 || got.Lasting != 1 {
				t.Errorf("%s: %+v, want one hit that lasts", line, got)
			}
			over := make(chan error, 1)
			go func() { over <- hit.Last(t.Context()) }()
			synctest.Wait()
			if len(over) > 0 {
				t.Errorf("%s: it does not last", line)
			}
			end(id)
			if err := <-over; err != nil {
				t.Error(err)
			}
			hit.Over("it goes on")
		}
		if list := s.List(); len(list) != 1 || list[0].Lasting != 0 {
			t.Errorf("%+v, want the rule whose time is over", list)
		}
		events := make([]event.Event, 9)
		n, _ := ring.Read(0, events)
		if n != 4 || events[1].Kind != event.Fault || events[1].Node != 2 || events[1].State != "pause" || !strings.HasSuffix(events[1].Reason, ": it goes on") {
			t.Errorf("%d events, the second is %+v", n, events[1])
		}
	})
}

// A fault rule that has fired on being added no longer counts toward a Set's limit of MaxRules, and its outcome can still be read.
func TestSpentRulesMakeRoom(t *testing.T) {
	s := new(Set)
	for range 2 * MaxRules {
		id, err := s.Add(parse(t, "expire txid=pay"))
		if err != nil {
			t.Fatal(err)
		}
		hit, err := s.AtOnce(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		hit.Fail(errors.New("there is no such id"))
		if got := s.Hits(id); len(got) != 1 || !got[0].Failed || !strings.Contains(got[0].Outcome, "there is no such id") {
			t.Fatalf("%+v", got)
		}
	}
}

// A fault rule that has affected its maximum number of requests no longer counts toward a Set's limit of MaxRules, once
// those faults have ended. A rule that may still fire keeps counting.
func TestRulesThatStruckMakeRoom(t *testing.T) {
	for line, isEvicted := range map[string]bool{
		"drop":                  true,
		"drop per=all chance=1": false, // all requests, by default
		"drop nth=2":            false,
		"drop times=2":          false,
		"drop times=all":        false,
		"drop per=client":       false, // another client may come
	} {
		s := new(Set)
		id, err := s.Add(parse(t, line))
		for range MaxRules - 1 {
			if err == nil {
				_, err = s.Add(parse(t, "drop topic=others"))
			}
		}
		if err != nil {
			t.Fatal(err)
		}
		hit := s.Decide(produced("app", "orders", 0))
		if _, err := s.Add(parse(t, line)); err == nil {
			t.Errorf("%s: it made room before its hit was done", line)
		}
		if hit != nil {
			hit.Begin("held")
			if _, err := s.Add(parse(t, line)); err == nil {
				t.Errorf("%s: it made room while its hit lasts", line)
			}
			hit.Over("let go")
		}
		if _, err := s.Add(parse(t, line)); (err == nil) != isEvicted {
			t.Errorf("%s: one rule more: %v", line, err)
		}
		if hit != nil && len(s.Hits(id)) != 1 {
			t.Errorf("%s: its hit is not known any more", line)
		}
	}
}

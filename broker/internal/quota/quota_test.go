package quota

import (
	"slices"
	"strconv"
	"testing"
	"time"
)

var window = Window{Samples: 11, Size: time.Second}

// Limits.Find picks the most specific quota for a user and client id, in Kafka's order of precedence. A default quota
// applies to each client separately.
func TestPrecedence(t *testing.T) {
	c := Client{User: "alice", ID: "app", IP: "10.0.0.1"}
	order := []Entity{
		{User: Of("alice"), ClientID: Of("app")}, {User: Of("alice"), ClientID: Default}, {User: Of("alice")},
		{User: Default, ClientID: Of("app")}, {User: Default, ClientID: Default}, {User: Default},
		{ClientID: Of("app")}, {ClientID: Default},
	}
	l := Limits{}
	for i, o := range slices.Backward(order) {
		l.Set(ProducerBytes, o, float64(i+1))
		limit, by, ok := l.Find(ProducerBytes, c)
		if !ok || limit != float64(i+1) {
			t.Errorf("%v: limit %v, %v, want %d", o, limit, ok, i+1)
		}
		if (by.User != "") != (o.User != "") || (by.ClientID != "") != (o.ClientID != "") || by.User == Default || by.ClientID == Default {
			t.Errorf("%v is shared by %v", o, by)
		}
	}
	if _, _, ok := l.Find(ConsumerBytes, c); ok {
		t.Error("a limit for producers holds for consumers")
	}
	if _, _, ok := l.Find(ProducerBytes, Client{}); !ok {
		t.Error("a client without a name has no default limit")
	}
}

// A client that waits for each throttle time that Meter.Record returns sends within 10% of its byte rate quota.
func TestRestKeepsTheRate(t *testing.T) {
	const limit = 1000
	l, m := Limits{}, new(Meter)
	l.Set(ProducerBytes, Entity{ClientID: Default}, limit)
	start := time.Unix(0, 0)
	now, sent := start, 0.0
	for now.Sub(start) < 5*time.Minute {
		sent += 700
		now = now.Add(10*time.Millisecond + m.Record(l, window, ProducerBytes, Client{ID: "a"}, 700, now))
	}
	if got := sent / now.Sub(start).Seconds(); got < 0.9*limit || got > 1.1*limit {
		t.Errorf("%.0f bytes a second, want about %d", got, limit)
	}
}

// Meter.Record returns no throttle time within the quota, and above it the same throttle time as in Kafka's ClientQuotaManagerTest.
func TestThrottleTimeIsKafkas(t *testing.T) {
	l, m, c := Limits{}, new(Meter), Client{ID: "unknown"}
	l.Set(ProducerBytes, Entity{ClientID: Default}, 500)
	now := time.Unix(1000, 0)
	for range 10 {
		if rest := m.Record(l, window, ProducerBytes, c, 400, now); rest != 0 {
			t.Fatalf("within the limit: %v", rest)
		}
		now = now.Add(time.Second)
	}
	// 4000 bytes in 10 s, then 2300 more after half a second: 600 bytes a second over 10.5 s.
	now = now.Add(500 * time.Millisecond)
	if rest := m.Record(l, window, ProducerBytes, c, 2300, now); rest != 2100*time.Millisecond {
		t.Errorf("rest %v, want 2.1s", rest)
	}
}

func TestTokensAllowBursts(t *testing.T) {
	l, m, c := Limits{}, new(Meter), Client{User: "alice"}
	l.Set(MutationRate, Entity{User: Of("alice")}, 2)
	now := time.Unix(1000, 0)
	if rest, ok := m.Take(l, window, MutationRate, c, 30, true, now); !ok || rest != 0 {
		t.Errorf("30 of 22: rest %v, %v, want 0 and taken", rest, ok)
	}
	if rest, ok := m.Take(l, window, MutationRate, c, 1, true, now.Add(time.Second)); ok || rest != 3*time.Second {
		t.Errorf("while some are owed: rest %v, %v, want 3s and refused", rest, ok)
	}
	if rest, ok := m.Take(l, window, MutationRate, c, 1, false, now.Add(time.Second)); !ok || rest != 3500*time.Millisecond {
		t.Errorf("an old client: rest %v, %v, want 3.5s and taken", rest, ok)
	}
}

// A quota Meter removes the entries of idle clients, which can use any number of names, but keeps those whose token
// bucket is still overdrawn.
func TestMeterForgets(t *testing.T) {
	l, m, now := Limits{}, new(Meter), time.Unix(1000, 0)
	l.Set(ProducerBytes, Entity{ClientID: Default}, 1)
	l.Set(MutationRate, Entity{ClientID: Default}, 1)
	m.Take(l, window, MutationRate, Client{ID: "debtor"}, 111, true, now)
	for i := range 1000 {
		m.Record(l, window, ProducerBytes, Client{ID: strconv.Itoa(i)}, 1, now)
	}
	now = now.Add(time.Minute)
	m.Record(l, window, ProducerBytes, Client{ID: "a"}, 1, now)
	if len(m.used) != 2 {
		t.Errorf("%d clients are remembered, want 2", len(m.used))
	}
	if rest, ok := m.Take(l, window, MutationRate, Client{ID: "debtor"}, 1, true, now); ok || rest != 40*time.Second {
		t.Errorf("a debt of 100 s after a minute: %v, %v, want 40s", rest, ok)
	}
}

package rig

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/internal/inject"
	"github.com/oncelog/oncelog/broker/proxy"
)

// Outages tracks the brokers that fault rules and commands have killed, paused or isolated. If several have caused the
// same outage, it lasts until all have ended. The zero value is ready for use.
type Outages struct {
	mu     sync.Mutex       // guards the fields below
	begun  int              // the number of causes so far, which numbers them
	causes map[outage][]int // the causes that have not ended
}

type outage struct {
	act  fault.Act
	node int32
}

// A kind holds the functions that begin and end one kind of outage, and their outcome texts.
type kind struct {
	begin, end   func(Brokers, int32) error
	began, ended string
}

var outages = map[fault.Act]kind{
	fault.Kill: {
		Brokers.Kill, Brokers.Start,
		inject.Killed, inject.Restarted,
	},
	fault.Pause: {
		Brokers.Pause, Brokers.Resume,
		"broker %d neither receives nor sends anything", "broker %d continues",
	},
	fault.Isolate: {
		Brokers.Isolate, Brokers.Rejoin,
		"broker %d and the other brokers cannot reach each other", "broker %d can reach the other brokers again",
	},
}

// IsOutage reports whether the fault act is Kill, Pause or Isolate, which Outages carries out.
func IsOutage(act fault.Act) bool { return outages[act].begin != nil }

// Begin kills, pauses or isolates the broker node, according to act. It returns a description of the outcome, and a
// function that ends the outage unless other rules or commands have also caused it. A fault rule calls end. A user's
// command does not: the opposite command calls Forget.
func (o *Outages) Begin(brokers Brokers, act fault.Act, node int32) (outcome string, end proxy.End, err error) {
	how, this := outages[act], outage{act, node}
	if err := how.begin(brokers, node); err != nil {
		return "", nil, err
	}
	cause := o.add(this)
	return fmt.Sprintf(how.began, node), func(ctx context.Context) (string, error) {
		if !o.removeLast(this, cause) {
			return fmt.Sprintf(inject.Unchanged, node), nil
		}
		err := how.end(brokers, node)
		if err == nil && act == fault.Kill {
			err = brokers.AwaitServing(ctx, node)
		}
		return fmt.Sprintf(how.ended, node), err
	}, nil
}

// Forget drops the record of which fault rules and commands have killed, paused or isolated node, according to act. It
// is for a command that ends the outage itself. The rules that began it then change nothing when they end, so they
// cannot undo a later outage.
func (o *Outages) Forget(act fault.Act, node int32) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.causes, outage{act, node})
}

// add records that one more rule or command has caused a broker's outage, and returns a number that identifies this
// cause. A kill also drops the causes of that broker's pause.
func (o *Outages) add(this outage) int {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.causes == nil {
		o.causes = map[outage][]int{}
	}
	if this.act == fault.Kill {
		delete(o.causes, outage{fault.Pause, this.node}) // a broker that was killed is not paused any more
	}
	o.begun++
	o.causes[this] = append(o.causes[this], o.begun)
	return o.begun
}

// removeLast removes a cause of the outage, and reports whether it was the last one, so that the outage should end.
func (o *Outages) removeLast(this outage, cause int) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	at := slices.Index(o.causes[this], cause)
	if at < 0 {
		return false
	}
	o.causes[this] = slices.Delete(o.causes[this], at, at+1)
	return len(o.causes[this]) == 0
}

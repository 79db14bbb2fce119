package replication

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/log/vfs"
)

// startTransferToALaggingReplica makes node 3 miss one record, and starts a transfer to it. That waits for up to 5 s.
func startTransferToALaggingReplica(t *testing.T, c *cluster, lead *Partition) <-chan error {
	c.letPass(func(_, to int32, _ any) bool { return to != 3 })
	wantNextOffset(t, lead, 0)
	return inBackground(func() error { return lead.Transfer(within(time.Minute), 3) })
}

// Appends wait for a transfer, but no longer than their timeout, and continue when it has failed.
func TestAppendsContinueAfterAFailedTransfer(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		transfer := startTransferToALaggingReplica(t, c, lead)
		patient := startAppend(t.Context(), lead, Append{Batch: plainBatch(1), Acks: -1})
		hurried := startAppend(t.Context(), lead, Append{Batch: plainBatch(1), Acks: -1, Timeout: 100 * time.Millisecond})
		if err := resultOf(t, hurried); !errors.Is(err, kerr.RequestTimedOut) || !errors.Is(err, ErrRefused) {
			t.Errorf("an append with a timeout: %v, want REQUEST_TIMED_OUT with ErrRefused", err)
		}
		if err := <-transfer; !errors.Is(err, kerr.PreferredLeaderNotAvailable) {
			t.Errorf("the transfer: %v, want PREFERRED_LEADER_NOT_AVAILABLE", err)
		}
		if err := resultOf(t, patient); err != nil {
			t.Error(err)
		}
		wantNextOffset(t, lead, 2)
	})
}

// A transfer fails as soon as another replica is elected, so that its target does not depose that one.
func TestTransferEndsWithItsLeadership(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		transfer := startTransferToALaggingReplica(t, c, lead)
		c.campaign(2)
		if err := resultOf(t, transfer); !errors.Is(err, kerr.PreferredLeaderNotAvailable) {
			t.Errorf("%v, want PREFERRED_LEADER_NOT_AVAILABLE", err)
		}
	})
}

// If the target of a transfer is not elected, the leader continues. It reports a timeout only if the target may still win.
func TestTransferWhoseElectionDoesNotEnd(t *testing.T) {
	slowVote := func(c *cluster) {
		c.disk[2].SetRules(vfs.Rule{Op: vfs.OpWrite, Pattern: slotFileName, Delay: time.Minute})
	}
	for name, test := range map[string]struct {
		hinder   func(c *cluster)
		timedOut bool
		took     time.Duration
	}{
		"the caller gives up":        {slowVote, true, 3 * time.Second},
		"the vote requests are lost": {func(*cluster) {}, false, transferMove},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
				defer c.disk[2].SetRules()
				c.letPass(func(from, to int32, request any) bool { // so that the leader does not see the candidate's term
					_, isTransfer := request.(*raft.TimeoutNowRequest)
					return from != 2 && to != 2 || isTransfer
				})
				test.hinder(c)
				began := time.Now()
				err := lead.Transfer(within(3*time.Second), 2)
				if took := time.Since(began); err == nil || errors.Is(err, kerr.RequestTimedOut) != test.timedOut || took != test.took {
					t.Errorf("%v after %v; want an error after %v, a timeout: %v", err, took, test.took, test.timedOut)
				}
				wantNextOffset(t, lead, 0)
			})
		})
	}
}

// SetVoters returns if its caller gives up or its leadership ends, while it waits for a new replica or for a confirmation.
// No second call runs meanwhile.
func TestSetVotersEndsWhileItWaits(t *testing.T) {
	for wait, want := range map[string][]int32{"for a new replica": {1, 2, 3, 4}, "for a confirmation": {1, 2}} {
		for name, test := range map[string]struct {
			end  func(lead *Partition, cancel func())
			want error
		}{
			"the caller gives up": {func(_ *Partition, cancel func()) { cancel() }, context.Canceled},
			"the leadership ends": {func(lead *Partition, _ func()) { lead.restartGroup(lead.group.Load(), errNotLeader) }, errNotLeader},
		} {
			t.Run(wait+"/"+name, func(t *testing.T) {
				inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
					c.letPass(func(_, to int32, _ any) bool { return to != 2 })
					ctx, cancel := context.WithCancel(t.Context())
					defer cancel()
					change := inBackground(func() error { return lead.SetVoters(ctx, want) })
					pass(time.Second)
					if err := lead.SetVoters(within(time.Second), []int32{1, 2, 3}); !errors.Is(err, errChangingVoters) {
						t.Errorf("a second call: %v, want errChangingVoters", err)
					}
					test.end(lead, cancel)
					if err := resultOf(t, change); !errors.Is(err, test.want) || !slices.Equal(lead.Voters(), []int32{1, 2, 3}) {
						t.Errorf("%v with voters %v, want %v and no change", err, lead.Voters(), test.want)
					}
				})
			})
		}
	}
}

// The followers' confirmations of a later term do not confirm what the leader has read in an earlier one. Another leader
// may have changed the voters in between.
func TestConfirmationBelongsToItsTerm(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		term, began := lead.electedTerm(), time.Now()
		c.elect(2)
		c.elect(1)
		if err := lead.awaitConfirmation(within(time.Second), c.members, term, began); !errors.Is(err, errNotLeader) {
			t.Errorf("%v, want NOT_LEADER_OR_FOLLOWER", err)
		}
	})
}

// A change of members that Raft has dropped is not reported as done, although the entry after it is committed.
func TestDroppedChangeOfMembersFails(t *testing.T) {
	inCluster(t, func(t *testing.T, _ *cluster, lead *Partition) {
		isMember := func(member bool, _ raft.ServerSuffrage) bool { return member }
		if err := lead.changeMembers(t.Context(), 4, isMember, func(*group, time.Duration) {}); !errors.Is(err, ErrMembers) {
			t.Errorf("%v, want ErrMembers", err)
		}
	})
}

// A transfer has succeeded if the leadership ends while the leader queries the target, even if that query fails.
func TestLeadershipEndsDuringTheQueryOfATransfer(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		c.letPass(func(from, _ int32, _ any) bool { return from != 2 })
		transfer := inBackground(func() error { return lead.Transfer(t.Context(), 2) })
		c.isolate(2) // a query fails after 100 ms
		pass(transferMove + 50*time.Millisecond)
		lead.restartGroup(lead.group.Load(), errNotLeader)
		if err := resultOf(t, transfer); err != nil {
			t.Error(err)
		}
	})
}

// If the request of a transfer gets no response, the target may still be elected.
func TestTransferWithoutAResponseTimesOut(t *testing.T) {
	inSettledFleet(t, 3, 1, func(t *testing.T, f *fleet) {
		f.isolate(2, true, true)
		if err := f.groupOn(1).partition.Transfer(t.Context(), 2); !errors.Is(err, kerr.RequestTimedOut) {
			t.Errorf("%v, want REQUEST_TIMED_OUT", err)
		}
	})
}

// A leader that has no majority without the target of a transfer does not make it lose, however long it takes to store its vote.
func TestASlowTargetThatTheMajorityNeedsWinsItsElection(t *testing.T) {
	for name, fail := range map[string]func(*fleet){
		"stopped":   func(f *fleet) { f.stop(3) },
		"isolated":  func(f *fleet) { f.isolate(3, true, true) },
		"disk full": func(f *fleet) { f.faults[3].SetRules(vfs.Rule{Op: vfs.OpWrite, Error: vfs.ENOSPC}); f.write(0) },
	} {
		for _, c := range sweep.Slice(1, []struct{ delay, timeout time.Duration }{
			{time.Second, 500 * time.Millisecond}, {3 * time.Second, 5 * time.Second}, {10 * time.Second, time.Minute},
		}) {
			t.Run(fmt.Sprintf("node 3 %s, delay %v, timeout %v", name, c.delay, c.timeout), func(t *testing.T) {
				inSettledFleet(t, 3, 1, func(t *testing.T, f *fleet) {
					fail(f)
					time.Sleep(2 * time.Second)
					lead, before := f.groupOn(1).partition, f.groupOn(1).term()
					f.slowDisks(c.delay, 2)
					one := func() error {
						_, err := lead.Append(t.Context(), Append{Batch: plainBatch(1), Acks: -1})
						return err
					}
					queued := inBackground(func() error { time.Sleep(100 * time.Millisecond); return one() })
					began, pause := time.Now(), min(c.timeout, transferPause)
					if err := lead.Transfer(within(c.timeout), 2); !errors.Is(err, kerr.RequestTimedOut) || time.Since(began) != pause {
						t.Errorf("%v after %v, want REQUEST_TIMED_OUT after %v", err, time.Since(began), pause)
					}
					for when, err := range map[string]error{"during": <-queued, "after": one()} {
						if !errors.Is(err, kerr.NotLeaderForPartition) || !errors.Is(err, ErrRefused) {
							t.Errorf("an append %s the pause: %v, want NOT_LEADER_OR_FOLLOWER with ErrRefused", when, err)
						}
					}
					bound := 3*time.Second + slowOperations*c.delay
					if took := f.timeToWrite(2 * bound); took > bound {
						t.Errorf("acknowledged after %v, want at most %v", took, bound)
					}
					if l := f.groupOn(2).partition.Leadership(); l.Leader != 2 || uint64(l.Epoch) != before+1 {
						t.Errorf("the leadership is %+v, want node 2 in epoch %d", l, before+1)
					}
				})
			})
		}
	}
}

// A leader rejects appends for the target of a transfer only while it needs the target, and while that may still win.
func TestAppendsContinueBesideAHangingTarget(t *testing.T) {
	for name, test := range map[string]struct {
		before, after func(*fleet)
		acks          int16
	}{
		"a majority remains": {func(*fleet) {}, func(*fleet) {}, -1},
		"a majority returns": {func(f *fleet) { f.stop(3) }, func(f *fleet) { f.start(3); f.openAll(3); pass(3 * time.Second) }, -1},
		"the election fails": {func(f *fleet) { f.stop(3) }, func(*fleet) { pass(time.Minute / 2) }, 1},
	} {
		t.Run(name, func(t *testing.T) {
			inSettledFleet(t, 3, 1, func(t *testing.T, f *fleet) {
				test.before(f)
				f.faults[2].SetRules(vfs.Rule{Op: vfs.OpWrite, Pattern: slotFileName, Delay: 20 * time.Second, Error: vfs.EIO})
				lead := f.groupOn(1).partition
				if err := lead.Transfer(within(5*time.Second), 2); !errors.Is(err, kerr.RequestTimedOut) {
					t.Errorf("%v, want REQUEST_TIMED_OUT", err)
				}
				test.after(f)
				if _, err := lead.Append(within(time.Second), Append{Batch: plainBatch(1), Acks: test.acks}); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

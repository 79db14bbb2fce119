package replication

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestReadLeaseCountsFromTheRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l readLease
		want := func(when string, margin time.Duration, highWatermark int64, want error) {
			t.Helper()
			if _, _, err := l.check(margin, readRange{0, highWatermark}); !errors.Is(err, want) {
				t.Errorf("%s: %v, want %v", when, err, want)
			}
		}
		renew := func(takes time.Duration, r leaseResponse) {
			t.Helper()
			if !l.beginRenewal(time.Now(), 1, readRange{0, 10}) || l.beginRenewal(time.Now(), 1, readRange{0, 10}) {
				t.Fatal("want exactly one request")
			}
			time.Sleep(takes)
			l.endRenewal(r)
		}
		want("at first", 0, 0, errLeaseUnconfirmed)
		renew(time.Second, leaseResponse{leaseGranted, readRange{0, 10}})
		want("before it has applied as much as the leader", 0, 9, errLeaseBehind)
		want("afterwards", 0, 10, nil)
		want("with a margin beyond its end", 2*time.Second, 10, errLeaseUnconfirmed)
		renew(time.Second, leaseResponse{leaseGranted, readRange{0, 20}})
		want("behind the newest grant only", 0, 10, nil)
		renew(time.Second, leaseResponse{})
		want("3 s after the first request", 0, 10, errLeaseBehind)
		want("after a request without a response", 0, 20, nil)
		renew(0, leaseResponse{verdict: leaseRevoked})
		want("revoked", 0, 20, errLeaseRevoked)
		time.Sleep(time.Second)
		renew(0, leaseResponse{leaseGranted, readRange{5, 20}})
		want("before it has deleted what the leader has", 0, 20, errLeaseBehind)
	})
}

func TestCommitIndexIsSentOnlyToFollowersWithReaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr := &groupTransport{followers: map[int32]followerProgress{2: {match: 7, commitSent: 5}, 3: {match: 9, commitSent: 5}}}
		tr.committed.Store(9)
		if due := tr.takeDueCommits(); len(due) > 0 {
			t.Errorf("without readers: %+v", due)
		}
		tr.noteReaders(2)
		due := tr.takeDueCommits()
		if len(due) != 1 || due[0].node != 2 || due[0].commit != 7 {
			t.Fatalf("%+v, want as much as follower 2 holds", due)
		}
		if again := tr.takeDueCommits(); len(again) > 0 {
			t.Errorf("while a request is under way: %+v", again)
		}
		due[0].readers.sending = false
		time.Sleep(readLeaseTime + 1)
		if late := tr.takeDueCommits(); len(late) > 0 || tr.hasReaders.Load() {
			t.Errorf("after the lease: %+v, has readers: %v", late, tr.hasReaders.Load())
		}
	})
}

func TestLeaseCallOfAWrongLengthIsRefused(t *testing.T) {
	n := new(Node)
	if _, err := n.handleLeaseCall(2, make([]byte, leaseRequestSize+1)); err == nil {
		t.Error("a request with a stray byte was accepted")
	}
	response, err := n.handleLeaseCall(2, make([]byte, leaseRequestSize))
	if err != nil || len(response) != leaseResponseSize || response[0] != leaseUndecided {
		t.Errorf("for an unknown group: %v, %v", response, err)
	}
}

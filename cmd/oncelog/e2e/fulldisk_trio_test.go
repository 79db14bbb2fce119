package e2e

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/check"
	"github.com/oncelog/oncelog/conformance/verify"
)

// TestFullDiskOnOneOfThreeProcesses fills the disk of one of three brokers under load. Its replicas go offline, the
// other two keep serving, and it recovers by itself once space is freed. Finally the clients' history is checked, and
// the three directories must hold the same data (promises 23 and 26).
func TestFullDiskOnOneOfThreeProcesses(t *testing.T) {
	long(t)
	dir := t.TempDir()
	small := filepath.Join(dir, "3")
	if err := os.Mkdir(small, 0o755); err != nil {
		t.Fatal(err)
	}
	smallDisk(t, small)
	c := &filling{
		trio: newTrio(t, dir, "default.replication.factor=3", "min.insync.replicas=2", "offsets.topic.replication.factor=3",
			"transaction.state.log.replication.factor=3", "transaction.state.log.min.isr=2", "offsets.topic.num.partitions=5",
			"transaction.state.log.num.partitions=5", "group.initial.rebalance.delay.ms=0", "replica.lag.time.max.ms=2000"),
		recorder: verify.NewRecorder(),
	}
	load, err := verify.Start(t.Context(), c.recorder,
		verify.Options{Brokers: c.addresses(), TransactionTimeout: 2 * time.Second, Settle: check.ChaosSettle, Seed: 1})
	if err != nil {
		t.Fatal(err)
	}
	c.round("before")
	ballast := fill(t, small)
	giveUp := c.keepFull(ballast)
	c.await("broker 3 tells of a partition that is offline", func() bool {
		return strings.Contains(c.processes[2].errs.String(), `"partition offline"`)
	})
	c.round("full")
	behind := 0
	c.await("partitions are led without broker 3, whose disk is full", func() bool {
		behind, _ = c.lacking(3)
		return behind >= 3 // preallocated space keeps some partitions going for a while
	})
	t.Logf("%d partitions are led without broker 3", behind)
	c.round("still full")
	giveUp()
	if err := os.Remove(ballast); err != nil {
		t.Fatal(err)
	}
	freed := time.Now()
	c.await("no partition lacks broker 3, which has room", func() bool {
		behind, leaderless := c.lacking(3)
		return behind == 0 && leaderless == 0
	})
	t.Logf("all replicas are in sync %v after there is room", time.Since(freed).Round(time.Millisecond))
	c.round("after")
	if err := load.Finish(t.Context()); err != nil {
		t.Error(err)
	}
	c.judge(dir)
}

// A filling is three brokers under load, one of which runs out of disk space.
type filling struct {
	*trio
	recorder *verify.Recorder
}

// round blocks until the clients have had roundAcked more records acknowledged and ended roundEnded more transactions.
// It fails the test on timeout or if a broker has exited. when labels the phase in messages.
func (c *filling) round(when string) {
	c.Helper()
	c.recorder.Add(verify.Event{Kind: verify.Round})
	before := c.recorder.Tally()
	ctx, cancel := context.WithTimeout(c.Context(), hangs)
	defer cancel()
	began := time.Now()
	err := c.recorder.Await(ctx, func(t verify.Tally) bool {
		return t.Acked >= before.Acked+roundAcked && t.Ended >= before.Ended+roundEnded
	})
	now := c.recorder.Tally()
	if err != nil {
		c.Fatalf("%s: only %d acknowledged records and %d ended transactions", when, now.Acked-before.Acked, now.Ended-before.Ended)
	}
	c.Logf("%s: %d acknowledged records and %d ended transactions in %v", when, now.Acked-before.Acked, now.Ended-before.Ended, time.Since(began).Round(time.Millisecond))
	for i, p := range c.processes {
		select {
		case <-p.done:
			c.Fatalf("%s: broker %d ended, saying:\n%s", when, i+1, p.errs)
		default:
		}
	}
}

// keepFull keeps growing the ballast file, to use up the space that a replica frees when it goes offline, until giveUp is called.
func (c *filling) keepFull(ballast string) (giveUp func()) {
	ctx, cancel := context.WithCancel(c.Context())
	var filler sync.WaitGroup
	filler.Go(func() {
		file, err := os.OpenFile(ballast, os.O_WRONLY|os.O_APPEND, 0)
		if err != nil {
			c.Error(err)
			return
		}
		defer file.Close()
		ticker := time.NewTicker(10 * time.Millisecond)
		defer ticker.Stop()
		for block := make([]byte, 4096); ; {
			if _, err := file.Write(block); err == nil {
				continue
			} else if !errors.Is(err, syscall.ENOSPC) {
				c.Error(err)
				return
			}
			select {
			case <-ticker.C:
			case <-ctx.Done():
				return
			}
		}
	})
	return func() {
		cancel()
		filler.Wait()
	}
}

// await polls until so returns true. On timeout it fails the test, with what as the description of the expected state.
func (c *filling) await(what string, so func() bool) {
	c.Helper()
	ticker := time.NewTicker(100 * time.Millisecond)
	defer ticker.Stop()
	for deadline := time.Now().Add(hangs); !so(); <-ticker.C {
		if time.Now().After(deadline) {
			c.Fatalf("not within %v: %s; broker 3 said:\n%s", hangs, what, c.processes[2].errs)
		}
	}
}

// lacking returns the number of partitions, including internal ones, that have a leader but lack node in their in-sync
// replicas, and the number that have no leader.
func (c *filling) lacking(node int32) (behind, leaderless int) {
	c.Helper()
	client := c.client()
	defer client.Close()
	meta, err := kadm.NewClient(client).Metadata(c.Context())
	if err != nil {
		c.Fatal(err)
	}
	meta.Topics.EachPartition(func(p kadm.PartitionDetail) {
		switch {
		case p.Leader < 0:
			leaderless++
		case !slices.Contains(p.ISR, node):
			behind++
		}
	})
	return behind, leaderless
}

// judge checks that the clients' history has no anomaly, stops the brokers, and checks that their directories hold the same data.
func (c *filling) judge(dir string) {
	c.Helper()
	verdict := verify.Judge(c.recorder.History(), verify.Floors{Acked: roundAcked, Ended: roundEnded, Committed: 20, Aborted: 2, Transformed: 20, Read: 500})
	for i, a := range verdict.Anomalies {
		if i == 10 {
			c.Errorf("and %d more", len(verdict.Anomalies)-i)
			break
		}
		c.Error(a)
	}
	for _, floor := range verdict.Missed {
		c.Errorf("inconclusive: %s", floor)
	}
	c.Logf("%+v", verdict.Figures)
	for _, p := range c.processes {
		stopCleanly(c.T, p)
	}
	replicas, err := check.CompareReplicas(c.Context(), dir)
	if err != nil {
		c.Fatal(err)
	}
	for _, d := range replicas.Differences {
		c.Error(d)
	}
	if replicas.Partitions == 0 || replicas.Entries == 0 {
		c.Errorf("compared %+v, want entries of all partitions", replicas)
	}
	c.Logf("replicas: %+v", replicas)
}

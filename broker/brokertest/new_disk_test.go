package brokertest_test

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/log/vfs"
)

const beginsEmpty = "the partition begins empty"

// inWideScene runs test with the topic "t" on some of the brokers 4 to 6. They do not vote on the metadata, so all of
// them can lose their disks at the same time.
func inWideScene(t *testing.T, replicas []int32, test func(s *scene, log *journal)) {
	var log journal
	inSceneOf(t, brokertest.Options{Logger: log.logger()}, 3, []int32{1}, func(s *scene) {
		for range 3 {
			s.Add(s.T)
		}
		s.must(s.Reset(s.Context()))
		s.id = s.create(1, "t", replicas...)
		test(s, &log)
	})
}

// loseCopies stops the brokers, calls lose for each, and starts all brokers again.
func (s *scene) loseCopies(lose func(node int32), nodes ...int32) {
	for _, node := range nodes {
		s.must(s.Stop(node))
		lose(node)
	}
	s.must(s.StartAll(s.Context()))
}

func (s *scene) removeDirectory(node int32) { s.must(s.Faults(node).RemoveAll(s.partitionDir())) }

// eraseOrigin removes the origin from the data directory of a stopped broker, as in an older layout.
func (s *scene) eraseOrigin(node int32) {
	f, err := s.Faults(node).OpenFile("data/raft.slots", os.O_RDWR, 0)
	s.must(err)
	_, err = f.WriteAt(make([]byte, 20), 96)
	s.must(err)
	s.must(f.Close())
}

// writtenEpoch writes a record through one of the brokers, and returns the leader epoch.
func (s *scene) writtenEpoch(nodes ...int32) int32 {
	s.Helper()
	s.write("x", nodes...)
	time.Sleep(2 * time.Second)
	return s.firstPartition("t").LeaderEpoch
}

// The leader epoch rises whichever way the replicas lose a partition, also several times in a row.
func TestLeaderEpochNeverFalls(t *testing.T) {
	losses := []struct {
		name string
		lose func(s *scene, replicas []int32)
	}{
		{"disks", func(s *scene, replicas []int32) { s.loseCopies(s.Wipe, replicas...) }},
		{"directories", func(s *scene, replicas []int32) { s.loseCopies(s.removeDirectory, replicas...) }},
		{"disks, started in turn", func(s *scene, replicas []int32) {
			for _, node := range replicas {
				s.replaceDisk(node)
			}
			for _, node := range replicas {
				s.must(s.Start(s.Context(), node))
			}
		}},
		{"one directory and the other disks", func(s *scene, replicas []int32) {
			s.must(s.Stop(replicas[0]))
			s.removeDirectory(replicas[0])
			s.loseCopies(s.Wipe, replicas[1:]...)
		}},
	}
	for _, replicas := range sweep.Slice(1, [][]int32{{4}, {4, 5}, {4, 5, 6}}) {
		for _, moved := range sweep.Slice(0, []bool{false, true}) {
			t.Run(fmt.Sprintf("%d replicas, moved %t", len(replicas), moved), func(t *testing.T) {
				inWideScene(t, replicas, func(s *scene, log *journal) {
					if moved {
						s.move(true, 1)
						s.move(true, replicas...)
					}
					for _, loss := range losses {
						s.restart(s.write("x", replicas...))
						before := s.writtenEpoch(replicas...)
						loss.lose(s, replicas)
						if moved {
							s.must(s.electUnclean())
						}
						began := time.Now()
						s.write("x", replicas...)
						if took, after := time.Since(began), s.writtenEpoch(replicas...); after <= before || took > 3*time.Second {
							s.Errorf("%s: the leader epoch went from %d to %d, and a write took %v", loss.name, before, after, took)
						}
						awaitStill(s.T, clusterClient(s.T, s.Cluster))
					}
					if !moved && !strings.Contains(log.take(), beginsEmpty) {
						s.Error("no broker has warned")
					}
				})
			})
		}
	}
}

// The leader epoch rises if the only log that is left has missed elections, even if its replica believes that it leads.
func TestLeaderEpochRisesAboveAStaleSurvivor(t *testing.T) {
	inWideScene(t, []int32{4, 5, 6}, func(s *scene, _ *journal) {
		s.write("on all", 4)
		kept := s.acked
		s.link(s.Network.Cut, 4)
		s.restart(s.write("x", 5, 6))
		before := s.writtenEpoch(5, 6)
		s.loseCopies(s.Wipe, 5, 6)
		s.link(s.Network.Heal, 4)
		if after := s.writtenEpoch(4, 5, 6); after <= before {
			s.Errorf("the leader epoch went from %d to %d", before, after)
		}
		s.acked = kept
		s.judge()
	})
}

// An unclean election continues above the leader epoch that an earlier loss has raised, although no replica knows it.
func TestUncleanElectionAfterALostDiskRaisesTheLeaderEpoch(t *testing.T) {
	inScene(t, 3, []int32{3}, func(s *scene) {
		s.restart(3)
		s.restartEmpty(3)
		s.move(true, 2)
		before := s.writtenEpoch(2)
		s.restartEmpty(2)
		s.must(s.electUnclean())
		if after := s.writtenEpoch(2); after <= before {
			s.Errorf("the leader epoch went from %d to %d", before, after)
		}
	})
}

// A new disk causes no election while the other replicas are intact.
func TestNewDiskOfAFollowerKeepsTheLeaderEpoch(t *testing.T) {
	inScene(t, 3, []int32{1, 2, 3}, func(s *scene) {
		before := s.writtenEpoch(1)
		s.restartEmpty(3)
		if after := s.writtenEpoch(1); after != before {
			s.Errorf("the leader epoch went from %d to %d", before, after)
		}
	})
}

// An unused partition has no files. Only a new disk changes its leader epoch, with one warning; a restart, an upgrade and
// the first record do not.
func TestUnusedPartitionStaysWithoutFiles(t *testing.T) {
	var log journal
	inSceneOf(t, brokertest.Options{Logger: log.logger()}, 3, []int32{3}, func(s *scene) {
		want := func(after string, epoch int32, warnings int) {
			time.Sleep(2 * time.Second)
			_, err := s.Faults(3).Stat(s.partitionDir())
			got, warned := s.firstPartition("t").LeaderEpoch, strings.Count(log.take(), beginsEmpty)
			if err == nil || got != epoch || warned != warnings {
				s.Errorf("after %s: files %t, epoch %d, %d warnings; want false, %d, %d", after, err == nil, got, warned, epoch, warnings)
			}
		}
		s.restart(3)
		want("a restart", 2, 0)
		s.loseCopies(s.eraseOrigin, 3)
		s.restart(3)
		want("an upgrade", 2, 0)
		s.restartEmpty(3)
		want("a new disk", 4001, 1)
		s.restart(3)
		want("another restart", 4001, 0)
		if got, text := s.writtenEpoch(3), log.take(); got != 4001 || strings.Contains(text, "files are missing") {
			s.Errorf("the first record has leader epoch %d, want 4001 and no warning:\n%s", got, text)
		}
	})
}

// A directory without an origin may be a new disk, so a replica that it lacks does not vote. Topics that are created
// after the upgrade are known to be newer.
func TestDirectoryWithoutAnOriginIsTreatedCautiously(t *testing.T) {
	inScene(t, 3, []int32{1, 2, 3}, func(s *scene) {
		for _, upgrades := range []bool{true, false} {
			s.must(s.Stop(3))
			if upgrades {
				s.eraseOrigin(3)
			}
			s.id, s.acked = s.create(1, fmt.Sprint("missed-", upgrades), 1, 2, 3), nil
			s.write("a", 1, 2)
			s.must(s.Stop(2))
			s.must(s.Start(s.Context(), 3))
			if waits := s.offer("b", 1, 3) == 0; waits != upgrades {
				s.Errorf("without an origin: %t, but the partition waits for the third replica: %t", upgrades, waits)
			}
			s.judge()
		}
	})
}

// A new disk may lose power after any write to the slot file in its first start. Afterward it still neither elects a
// lagging replica nor lets a leader epoch fall.
func TestNewDiskCrashesDuringItsFirstStart(t *testing.T) {
	for _, writes := range sweep.Range(1, 12) {
		t.Run(fmt.Sprint(writes), func(t *testing.T) {
			inScene(t, 5, []int32{1, 2, 3}, func(s *scene) {
				s.create(1, "alone", 2)
				before := s.firstPartition("alone").LeaderEpoch
				lagging(s)
				s.Wipe(2)
				s.Faults(2).SetRules(vfs.Rule{Op: vfs.OpWrite, Pattern: "raft.slots", After: writes, Error: vfs.EIO, Short: 10})
				ctx, cancel := context.WithTimeout(s.Context(), 5*time.Second)
				defer cancel()
				s.Log("the first start:", s.Start(ctx, 2))
				s.Crash(2, vfs.Modes[writes%len(vfs.Modes)], uint64(writes))
				s.Faults(2).SetRules()
				s.must(s.Start(s.Context(), 2))
				time.Sleep(10 * time.Second)
				if s.produce(2, "x") == nil || s.produce(3, "x") == nil {
					s.Error("an empty and a lagging replica have elected a leader")
				}
				if after := s.firstPartition("alone").LeaderEpoch; after <= before {
					s.Errorf("the leader epoch went from %d to %d", before, after)
				}
			})
		})
	}
}

package brokertest_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/quorum"
	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/memnet"
	"github.com/oncelog/oncelog/protocol/record"
)

const (
	twoFoundings = "two clusters were founded with the same cluster.id"
	metadataDir  = "data/00000000000000000000000000000001-0"
)

// grow adds two brokers to a single one, moves the partition to all three, and writes a record idempotently.
func (s *scene) grow() {
	s.Add(s.T)
	s.Add(s.T)
	time.Sleep(5 * time.Second)
	s.move(true, 2, 3, 1)
	s.startProducer(1)
	s.write("of the first producer", 1, 2, 3)
}

// startProducer gets a new producer id from broker node, with which the test's next record is written.
func (s *scene) startProducer(node int32) {
	s.Helper()
	resp, err := s.ask(node, kmsg.NewPtrInitProducerIDRequest())
	s.must(err)
	given := resp.(*kmsg.InitProducerIDResponse)
	if given.ErrorCode != 0 {
		s.Fatalf("broker %d refuses a producer id with error %d", node, given.ErrorCode)
	}
	s.as = record.BuilderOptions{ProducerID: given.ProducerID}
}

// wantView asserts that the Metadata response of each of nodes matches want, which has the form "3 brokers, topics [t]".
func (s *scene) wantView(want string, nodes ...int32) {
	s.Helper()
	for _, node := range nodes {
		resp, err := s.ask(node, kmsg.NewPtrMetadataRequest())
		s.must(err)
		m := resp.(*kmsg.MetadataResponse)
		var topics []string
		for _, topic := range m.Topics {
			topics = append(topics, *topic.Topic)
		}
		if got := fmt.Sprint(len(m.Brokers), " brokers, topics ", topics); got != want {
			s.Errorf("broker %d lists %s, want %s", node, got, want)
		}
	}
}

func (s *scene) replaceDisk(node int32) {
	s.must(s.Stop(node))
	s.Wipe(node)
}

func TestFirstBrokerWithANewDiskJoinsItsCluster(t *testing.T) {
	for _, down := range []time.Duration{0, 3 * time.Second, 42 * time.Second} {
		t.Run(down.String(), func(t *testing.T) {
			inScene(t, 1, []int32{1}, func(s *scene) {
				s.grow()
				s.replaceDisk(1)
				time.Sleep(down)
				s.must(s.Start(s.Context(), 1))
				s.startProducer(1)
				s.write("of the second producer", 2, 3)
				s.judge()
				s.restart(1)
				s.wantView("3 brokers, topics [t]", 1, 2, 3)
				s.must(s.Stop(2)) // broker 1 is needed for both majorities now
				time.Sleep(5 * time.Second)
				s.create(1, "later", 1, 3)
				s.startProducer(1)
				s.write("of the third producer", 1, 3)
				s.judge()
			})
		})
	}
}

// A cluster's first broker that has lost its metadata but remembers its cluster does not bootstrap a new one while it
// cannot reach the others. It waits, and then rejoins them with no record lost.
func TestFirstBrokerThatKnowsOthersFoundsNoCluster(t *testing.T) {
	for name, lose := range map[string]func(s *scene){
		"its metadata directory was removed": func(s *scene) {
			s.must(s.Stop(1))
			s.must(s.Faults(1).RemoveAll(metadataDir))
		},
		"it was stopped while it joined with a new disk": func(s *scene) {
			s.replaceDisk(1)
			s.must(s.Stop(2))
			s.must(s.Stop(3))
			s.wantNoStart(1, 2) // they cannot elect a controller
		},
	} {
		t.Run(name, func(t *testing.T) {
			inScene(t, 1, []int32{1}, func(s *scene) {
				s.grow()
				lose(s)
				s.link(s.Network.Cut, 1)
				s.wantNoStart(1)
				s.link(s.Network.Heal, 1)
				ctx, cancel := context.WithTimeout(s.Context(), 2*time.Minute)
				defer cancel()
				s.must(s.StartAll(ctx))
				s.judge()
				s.wantView("3 brokers, topics [t]", 1, 2, 3)
			})
		})
	}
}

// wantNoStart starts brokers together, and checks that they are still waiting after half a minute.
func (s *scene) wantNoStart(nodes ...int32) {
	ctx, cancel := context.WithTimeout(s.Context(), 30*time.Second)
	defer cancel()
	var starts sync.WaitGroup
	for _, node := range nodes {
		starts.Go(func() {
			if err := s.Start(ctx, node); err == nil || ctx.Err() == nil {
				s.Errorf("start of broker %d: %v, want it to wait", node, err)
			}
		})
	}
	starts.Wait()
}

// foundSecondCluster restarts broker 1 with a new disk while the others cannot reach it, so that it bootstraps a second cluster.
func (s *scene) foundSecondCluster() {
	s.replaceDisk(1)
	s.link(s.Network.Cut, 1)
	s.must(s.Start(s.Context(), 1))
	s.create(1, "second", 1)
}

func TestSecondClusterStopsServingWhenTheOlderOneReachesIt(t *testing.T) {
	inScene(t, 1, []int32{1}, func(s *scene) {
		s.grow()
		s.foundSecondCluster()
		s.link(s.Network.Heal, 1)
		time.Sleep(10 * time.Second)
		if _, err := s.ask(1, kmsg.NewPtrMetadataRequest()); err == nil || s.Servers[0].Ready() {
			s.Error("the second cluster still serves clients at the address of broker 1")
		}
		s.wantView("2 brokers, topics [t]", 2, 3)
		s.startProducer(2)
		s.write("while broker 1 is refused", 2, 3)

		s.must(s.Stop(2)) // a broker that rejects them does not keep the others from starting
		s.must(s.Stop(3))
		s.must(s.StartAll(s.Context()))

		s.must(s.Stop(1)) // the second cluster's data is unchanged
		s.link(s.Network.Cut, 1)
		s.must(s.Start(s.Context(), 1))
		s.wantView("1 brokers, topics [second]", 1)

		s.replaceDisk(1)
		s.judge()
		s.wantView("3 brokers, topics [t]", 1, 2, 3)
	})
}

// If broker 1 bootstraps a second cluster on a new disk, a remaining broker of the first cluster that has no majority
// does not make it stop serving, because a lone broker could be the remainder of an abandoned cluster.
func TestClusterWithoutAControllerStopsNoOtherCluster(t *testing.T) {
	inScene(t, 1, []int32{1}, func(s *scene) {
		s.grow()
		s.must(s.Stop(3))
		s.foundSecondCluster()
		s.link(s.Network.Heal, 1)
		s.as = record.NoProducer()
		if node := s.offer("without a majority", 2); node != 0 {
			s.Errorf("broker %d acknowledged a record", node)
		}
		s.wantView("1 brokers, topics [second]", 1)
		s.must(s.Start(s.Context(), 3))
		s.replaceDisk(1)
		s.judge()
	})
}

func TestEmptyVotersWaitForTheOneWithTheData(t *testing.T) {
	log := new(journal)
	inSceneOf(t, brokertest.Options{Logger: log.logger()}, 3, []int32{1, 2, 3}, func(s *scene) {
		s.write("of the first history", 1, 2, 3)
		time.Sleep(time.Second)
		s.must(s.Stop(3))
		s.replaceDisk(1)
		s.replaceDisk(2)
		log.take()
		s.wantNoStart(1, 2)
		if lines := log.take(); !bothName(lines, "not_responding=[3]") || !strings.Contains(lines, "A new cluster needs all") {
			s.Errorf("both brokers must name the missing voter:\n%s", lines)
		}
		s.judge()
		s.wantView("3 brokers, topics [t]", 1, 2, 3)
	})
}

// bothName reports whether the brokers 1 and 2 each have a line with text in a log.
func bothName(lines, text string) bool {
	var first, second bool
	for line := range strings.Lines(lines) {
		first = first || strings.Contains(line, text) && strings.Contains(line, "node=1")
		second = second || strings.Contains(line, text) && strings.Contains(line, "node=2")
	}
	return first && second
}

func TestOnlyTheFirstStartNeedsAllVoters(t *testing.T) {
	inScene(t, 3, []int32{1, 2, 3}, func(s *scene) {
		for node := int32(1); node <= 3; node++ {
			s.replaceDisk(node)
		}
		s.wantNoStart(1, 2)
		s.must(s.StartAll(s.Context()))
		for node := int32(1); node <= 3; node++ {
			s.must(s.Stop(node))
		}
		started := make(chan error)
		go func() { started <- s.Start(s.Context(), 2) }()
		s.must(errors.Join(s.Start(s.Context(), 3), <-started))
		s.create(2, "later", 2, 3)
	})
}

func TestTheVotersCanBeCorrectedUntilAClusterIsFounded(t *testing.T) {
	for name, c := range map[string]struct {
		running      int
		wrong, right []int32
	}{
		"a surplus voter":  {3, []int32{1, 2, 3, 4}, []int32{1, 2, 3}},
		"two of three run": {2, []int32{1, 2, 3}, []int32{1, 2}},
		"one of three":     {1, []int32{1, 2, 3}, []int32{1}},
		"a mistyped id":    {3, []int32{1, 2, 4}, []int32{1, 2, 3}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network, disks := memnet.New(), []vfs.FS{vfs.NewMem(), vfs.NewMem(), vfs.NewMem()}[:c.running]
				if ready := startWithVoters(t, network, disks, c.wrong); ready != 0 {
					t.Errorf("%d brokers have started with the voters %v", ready, c.wrong)
				}
				if ready := startWithVoters(t, network, disks, c.right); ready != c.running {
					t.Errorf("%d of %d brokers have started with the voters %v", ready, c.running, c.right)
				}
			})
		})
	}
}

func TestFoundersWithDifferentVotersWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network, disks := memnet.New(), []vfs.FS{vfs.NewMem(), vfs.NewMem(), vfs.NewMem()}
		wrong, right := []int32{1, 2, 3, 4}, []int32{1, 2, 3}
		if ready := startWithVoters(t, network, disks, right, wrong, wrong); ready != 0 {
			t.Errorf("%d brokers have started, although only one list was corrected", ready)
		}
		if ready := startWithVoters(t, network, disks, right); ready != len(disks) {
			t.Errorf("%d brokers have started after all lists were corrected", ready)
		}
	})
}

// A voter's disk is replaced, and its first start has a wrong list. After the list is corrected, any two voters must serve.
func TestAWrongListOfVotersLeavesNoTrace(t *testing.T) {
	right := []int32{1, 2, 3}
	for _, first := range [][]int32{right, {1, 2, 3, 4}, {1, 2, 3, 4, 5}, {2, 3}, {3}} {
		t.Run(fmt.Sprint(first), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network, disks := memnet.New(), []vfs.FS{vfs.NewMem(), vfs.NewMem(), vfs.NewMem()}
				startWithVoters(t, network, disks, right)
				disks[2] = vfs.NewMem()
				if ready := startWithVoters(t, network, disks, right, right, first); ready != 3 {
					t.Errorf("%d brokers start beside the new disk", ready)
				}
				for _, down := range []int{1, 0} { // in one of the pairs, broker 3 has the longer log
					pair := slices.Clone(disks)
					pair[down] = nil
					if ready := startWithVoters(t, network, pair, right); ready != 2 {
						t.Errorf("%d brokers start without broker %d", ready, down+1)
					}
				}
			})
		})
	}
}

// Two voters write their first entry, and the third fails before the first election. The others then go on without it.
func TestTheVotersCanBeCorrectedAfterTheFirstEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		failing := vfs.NewErr(vfs.NewMem())
		failing.SetRules(vfs.Rule{Op: vfs.OpMkdir, Pattern: path.Base(metadataDir), Error: vfs.EIO})
		network, disks := memnet.New(), []vfs.FS{vfs.NewMem(), vfs.NewMem(), failing}
		if ready := startWithVoters(t, network, disks, []int32{1, 2, 3}); ready != 0 {
			t.Errorf("%d brokers have started without the third", ready)
		}
		if _, err := disks[0].Stat(metadataDir); err != nil {
			t.Errorf("broker 1 has written no first entry: %v", err)
		}
		if ready := startWithVoters(t, network, disks[:2], []int32{1, 2}); ready != 2 {
			t.Errorf("%d brokers have started after the correction", ready)
		}
	})
}

// startWithVoters starts a broker on each disk that is not nil, and stops all after half a minute. It returns how many had started.
// voters has one list for all, or one for each.
func startWithVoters(t *testing.T, network *memnet.Network, disks []vfs.FS, voters ...[]int32) int {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	var ready atomic.Int32
	var starts sync.WaitGroup
	for i, disk := range disks {
		if disk == nil {
			continue
		}
		node, list, addresses := int32(i+1), voters[i%len(voters)], map[int32]string{}
		for at, id := range list {
			addresses[id] = fmt.Sprint("127.0.0.1:", 9190+list[0]+int32(at)) // a mistyped id has the address of the right one
		}
		properties := quorum.Settings(node, fmt.Sprint("PLAINTEXT://127.0.0.1:", 9091+i), fmt.Sprint("127.0.0.1:", 9191+i), addresses)
		properties["cluster.id"] = "shop"
		options := brokertest.Options{Properties: properties, Network: network, Host: brokertest.HostName(node), FS: disk}
		options.Logger = slog.New(slog.DiscardHandler)
		starts.Go(func() {
			if s, err := brokertest.Open(ctx, options); err == nil {
				ready.Add(1)
				<-ctx.Done()
				if err := s.Stop(); err != nil {
					t.Error(err)
				}
			}
		})
	}
	starts.Wait()
	return int(ready.Load())
}

func TestAClusterOfATestStartsWithoutAWait(t *testing.T) {
	for _, brokers := range []int{1, 3, 5} {
		synctest.Test(t, func(t *testing.T) {
			began, log := time.Now(), new(journal)
			brokertest.StartCluster(t, brokers, brokertest.Options{Logger: log.logger()})
			if took, warnings := time.Since(began), log.take(); took >= time.Second || warnings != "" {
				t.Errorf("the start of %d brokers took %v, and warned %q", brokers, took, warnings)
			}
		})
	}
}

func TestSeveralFoundersWaitForTheirClusterToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		brokertest.StartCluster(t, 3, brokertest.Options{Properties: map[string]string{quorum.FoundingWait: "3000"}})
		if took := time.Since(began).Truncate(time.Second); took != 3*time.Second {
			t.Errorf("the start took %v", took)
		}
	})
}

// Kafka's files often name the same addresses in both settings, by a host name that the listener does not have.
func TestFoundersMayBeTheirOwnBootstrapServers(t *testing.T) {
	for _, c := range []struct{ voters, bootstrap string }{
		{"1@kafka:9191", "kafka:9191"},
		{"1@kafka:9191", "alias:9191"},
		{"1@kafka:9191,2@other:9192", "kafka:9191,other:9192"},
	} {
		synctest.Test(t, func(t *testing.T) {
			network := memnet.New()
			var starts sync.WaitGroup
			for i := range int32(strings.Count(c.voters, "@")) {
				properties := quorum.Settings(i+1, fmt.Sprint("PLAINTEXT://127.0.0.1:", 9091+i), fmt.Sprint("127.0.0.1:", 9191+i), nil)
				properties["cluster.id"] = "shop"
				properties["controller.quorum.voters"] = c.voters
				properties["controller.quorum.bootstrap.servers"] = c.bootstrap
				options := brokertest.Options{Properties: properties, Network: network, Logger: slog.New(slog.DiscardHandler)}
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				starts.Go(func() {
					defer cancel()
					s, err := brokertest.Open(ctx, options)
					if err == nil {
						<-ctx.Done()
						err = s.Stop()
					}
					if err != nil {
						t.Errorf("%+v: broker %d: %v", c, i+1, err)
					}
				})
				synctest.Sleep(5 * time.Second)
			}
			starts.Wait()
		})
	}
}

func TestBrokerWithItsOwnClusterCannotJoinAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 3, brokertest.Options{})
		log := new(journal)
		options := brokertest.Options{Network: c.Network, Host: "fourth", FS: vfs.NewMem(), Logger: log.logger()}
		options.Properties = map[string]string{
			"node.id": "4", "cluster.id": "brokertest", "controller.listener.names": "CONTROLLER",
			"listeners": "PLAINTEXT://127.0.0.1:9099,CONTROLLER://127.0.0.1:9199",
		}
		if err := brokertest.Start(t, options).Stop(); err != nil {
			t.Fatal(err)
		}
		options.Properties["controller.quorum.bootstrap.servers"] = "127.0.0.1:9190,127.0.0.1:9198" // the second is down
		s, err := brokertest.Open(t.Context(), options)
		if err == nil {
			t.Fatalf("the broker started; stop: %v", s.Stop())
		}
		lines := log.take()
		if !strings.Contains(err.Error(), twoFoundings) || !strings.Contains(lines, "operating.md#if-the-metadata-is-lost") {
			t.Errorf("the start failed with %v, and logged\n%s\nwant the cause and what to do", err, lines)
		}
		if got := brokersOf(t, c, 1); got != "[1 2 3]" {
			t.Errorf("the cluster lists the brokers %s", got)
		}
	})
}

func TestOnlyAnEmptyBrokerWithoutPeersWaitsForItsCluster(t *testing.T) {
	growable := map[string]string{
		"cluster.id": "c", "controller.listener.names": "CONTROLLER", "listeners": "PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093",
	}
	for _, c := range []struct {
		properties map[string]string
		want       time.Duration
	}{
		{nil, 0},
		{map[string]string{"cluster.id": "c"}, 0},
		{growable, 3 * time.Second},
		{merge(growable, map[string]string{"oncelog.founding.wait.ms": "0"}), 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			disk := vfs.NewMem()
			for start, want := range []time.Duration{c.want, 0} {
				began, log := time.Now(), new(journal)
				s := brokertest.Start(t, brokertest.Options{Properties: c.properties, FS: disk, Logger: log.logger()})
				if took := time.Since(began).Truncate(time.Second); took != want {
					t.Errorf("start %d with %v took %v, want %v", start+1, c.properties, took, want)
				}
				if warnings := log.take(); strings.Contains(warnings, "set oncelog.founding.wait.ms=0") != (want > 0) {
					t.Errorf("start %d with %v waited %v, and warned %q; want a warning only for a wait", start+1, c.properties, want, warnings)
				}
				if err := s.Stop(); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

// Three new brokers form a single cluster even if one is cut off at any point of their first start. The first leader
// may then keep a first metadata batch that was never committed, while the others commit their own.
func TestInterruptedFirstStartFoundsOneCluster(t *testing.T) {
	for _, step := range sweep.Range(10, 20) {
		cutAfter := time.Duration(200+30*step) * time.Millisecond
		t.Run(cutAfter.String(), func(t *testing.T) {
			inScene(t, 3, []int32{1}, func(s *scene) {
				for node := int32(1); node <= 3; node++ {
					s.replaceDisk(node)
					s.link(func(from, to string) { s.Network.Slow(from, to, 20*time.Millisecond) }, node)
				}
				time.AfterFunc(cutAfter, func() { s.link(s.Network.Cut, 1) })
				healed := time.AfterFunc(30*time.Second, func() { s.link(s.Network.Heal, 1) })
				defer healed.Stop()
				ctx, cancel := context.WithTimeout(s.Context(), 2*time.Minute)
				defer cancel()
				s.must(s.StartAll(ctx))
				time.Sleep(40 * time.Second)
				s.wantView("3 brokers, topics []", 1, 2, 3)
			})
		})
	}
}

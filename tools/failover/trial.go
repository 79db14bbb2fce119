package main

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	ordersTopic = "orders"
	stepRecords = 60 // records to commit before, during and after the fault
)

// repairs are the commands that end the faults.
var repairs = map[string]string{"kill": "restart", "pause": "resume", "isolate": "rejoin"}

// A trial is one fault of a follower from which all readers read.
type trial struct {
	cluster  *cluster
	follower int32
	writer   *writer
	readers  []*reader
	failures []error // by reader; one that has failed is left out of later steps
}

// tryFault injects fault (kill, pause or isolate) into a follower from which the client libraries in names read, and
// prints a line for each. It returns an error unless all get exactly the committed records.
func tryFault(ctx context.Context, c *cluster, fault string, names []string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	t := &trial{cluster: c, failures: make([]error, len(names))}
	var err error
	if t.writer, err = newWriter(c, ordersTopic); err != nil {
		return err
	}
	if t.follower, err = createTopic(ctx, c, t.writer.client); err != nil {
		t.writer.client.Close()
		return err
	}
	for _, name := range names {
		r := startReader(ctx, c, name, ordersTopic, racks[t.follower-1])
		defer r.stop()
		t.readers = append(t.readers, r)
	}
	stop := make(chan struct{})
	var writing sync.WaitGroup
	writing.Go(func() { t.writer.run(ctx, stop) })
	if err = t.perform(ctx, fault); err != nil {
		cancel()
	}
	close(stop)
	writing.Wait()
	if err != nil {
		return err
	}
	return t.judge(ctx, fault)
}

// createTopic creates the orders topic with one partition, and returns the node id of a follower that is not the
// writer's transaction coordinator. franz-go keeps asking a paused coordinator until its retries end, so the writer
// would stop.
func createTopic(ctx context.Context, c *cluster, client *kgo.Client) (follower int32, err error) {
	if _, err := c.command(ctx, "topic", "create", ordersTopic, "-p", "1", "-b", c.Bootstrap); err != nil {
		return 0, err
	}
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: new(ordersTopic)}}
	err = waitFor(ctx, "the topic has a leader", func() (bool, error) {
		response, err := request.RequestWith(ctx, client)
		if err != nil {
			return false, err
		}
		if kerr.ErrorForCode(response.Topics[0].ErrorCode) != nil {
			return false, nil // this broker does not have the topic yet
		}
		leader := response.Topics[0].Partitions[0].Leader
		find := kmsg.NewPtrFindCoordinatorRequest()
		find.CoordinatorType, find.CoordinatorKey = 1, writerID // 1: of a transactional id
		coordinator, err := find.RequestWith(ctx, client)
		if err != nil {
			return false, err
		}
		follower = leader%3 + 1
		if follower == coordinator.NodeID {
			follower = follower%3 + 1
		}
		return leader > 0 && coordinator.ErrorCode == 0, nil
	})
	return follower, err
}

// perform waits until the consumers read from the follower, injects fault into it and then repairs it. A consumer that
// does not receive new records before, during and after the fault is recorded as failed.
func (t *trial) perform(ctx context.Context, fault string) error {
	t.eachReader(func(r *reader) error {
		return waitFor(ctx, "it reads from the follower", func() (bool, error) {
			events, err := t.cluster.readerEvents(ctx, ordersTopic)
			_, _, stopped := r.result()
			return readsFrom(events, r.name, t.follower), errors.Join(err, stopped)
		})
	})
	if err := t.step(ctx, "before the fault"); err != nil {
		return err
	}
	events, err := t.cluster.readerEvents(ctx, ordersTopic)
	if err != nil {
		return err
	}
	t.eachReader(func(r *reader) error {
		if !readsFrom(events, r.name, t.follower) {
			return errors.New("it has left the follower before the fault")
		}
		return nil
	})
	if err := t.cluster.act(ctx, fault, t.follower); err != nil {
		return err
	}
	if err := t.step(ctx, "during the fault"); err != nil {
		return err
	}
	if err := t.cluster.act(ctx, repairs[fault], t.follower); err != nil {
		return err
	}
	return t.step(ctx, "after the fault")
}

// step waits until stepRecords more records are committed, and until the consumers have them. when names the phase in errors.
func (t *trial) step(ctx context.Context, when string) error {
	count, err := t.writer.commitMore(ctx, stepRecords)
	if err != nil {
		return fmt.Errorf("%s: %w", when, err)
	}
	t.awaitReaders(ctx, count, when)
	return nil
}

// awaitReaders waits until each consumer has reached the last of the first count committed records, and records a
// failure for one that does not. when names the phase in errors.
func (t *trial) awaitReaders(ctx context.Context, count int, when string) {
	committed, _ := t.writer.result() // the caller has checked the error
	t.eachReader(func(r *reader) error {
		return waitFor(ctx, "it has what was committed "+when, func() (bool, error) {
			got, _, err := r.result()
			return len(got) > 0 && got[len(got)-1].offset >= committed[count-1].offset, err
		})
	})
}

// eachReader calls do concurrently for the readers that have not failed, and stores each error as that reader's failure.
func (t *trial) eachReader(do func(*reader) error) {
	var all sync.WaitGroup
	for i, r := range t.readers {
		if t.failures[i] == nil {
			all.Go(func() { t.failures[i] = do(r) })
		}
	}
	all.Wait()
}

// judge compares each reader's records with those that the stopped writer committed, and prints a line per reader. It
// returns an error if any reader failed.
func (t *trial) judge(ctx context.Context, fault string) (failure error) {
	committed, err := t.writer.result()
	if err != nil {
		return err
	}
	t.awaitReaders(ctx, len(committed), "at the end")
	for i, r := range t.readers {
		got, longest, _ := r.result() // the wait has kept the error
		if err := errors.Join(t.failures[i], checkRecords(got, committed)); err != nil {
			fmt.Printf("FAIL %s, %s: %v\n", fault, r.name, err)
			failure = errors.New("not all clients got exactly the committed records")
			continue
		}
		fmt.Printf("ok   %s, %s: read from broker %d, got all %d committed records, waited %.1f s at most\n",
			fault, r.name, t.follower, len(got), longest.Seconds())
	}
	return failure
}

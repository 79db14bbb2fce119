//go:build synctests

package sim_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"golang.org/x/sync/errgroup"

	"github.com/oncelog/oncelog/conformance/verify"
	"github.com/oncelog/oncelog/internal/sleep"
)

// The topics of a recreator, which the nemesis ignores, and the group and transactional id of its pipeline.
const (
	recreatedInput    = "sim-recreated-in"
	recreatedOutput   = "sim-recreated-out"
	recreatedPipeline = "sim-recreated"
)

const (
	recreatorRounds = 5
	otherGroups     = 60 // have offsets of the input topic, which prolongs the cleanup after its deletion
)

// A recreator works in rounds. It deletes and recreates two topics, and copies the first to the second in transactions.
// The next round begins when the output equals the input, so a wrong output stays until it is judged.
type recreator struct {
	options []kgo.Opt
	random  *rand.Rand
	counts  counts

	rounds  int      // that have ended with the right output
	inputID [16]byte // of the current input topic
	input   []string // nil until the current round has written it
}

func (r *recreator) run(ctx context.Context) error {
	for r.rounds < recreatorRounds && ctx.Err() == nil {
		if found, err := r.continueRound(ctx); err != nil || len(found) > 0 {
			sleep.For(ctx, time.Second) // a fault can cause both; judge reports what lasts
		}
	}
	return nil
}

// judge finishes a round in the recovered cluster, returns its anomalies, and deletes the topics.
func (r *recreator) judge(ctx context.Context) ([]verify.Anomaly, error) {
	found, err := r.continueRound(ctx)
	r.counts[recreations] += max(0, r.rounds-1)
	return found, errors.Join(err, r.withClient(ctx, deleteRecreated))
}

// continueRound runs the rest of the current round. After an error or an anomaly, the next call continues the same round.
func (r *recreator) continueRound(ctx context.Context) ([]verify.Anomaly, error) {
	if r.input == nil {
		if err := r.withClient(ctx, r.recreate); err != nil {
			return nil, fmt.Errorf("recreate the topics: %w", err)
		}
	}
	if err := r.copyAll(ctx); err != nil {
		return nil, fmt.Errorf("copy %s: %w", recreatedInput, err)
	}
	_, output, err := readWhole(ctx, recreatedOutput, kgo.ReadCommitted(), r.options)
	if err != nil {
		return nil, err
	}
	if found := r.check(output); len(found) > 0 {
		return found, nil
	}
	r.rounds, r.input = r.rounds+1, nil
	return nil, r.withClient(ctx, r.commitOtherGroups)
}

// check returns an anomaly unless output, the committed records by offset, has each input value once and in order.
func (r *recreator) check(output map[int64]*kgo.Record) []verify.Anomaly {
	var values []string
	for _, offset := range slices.Sorted(maps.Keys(output)) {
		values = append(values, string(output[offset].Value))
	}
	if slices.Equal(values, r.input) {
		return nil
	}
	return []verify.Anomaly{anomaly("recreated-differs", "%s has %q, but the input was %q", recreatedOutput, values, r.input)}
}

// withClient calls use with a new client, which has no metadata of earlier topics, for at most progressTime.
func (r *recreator) withClient(ctx context.Context, use func(context.Context, *kgo.Client) error, more ...kgo.Opt) error {
	client, err := kgo.NewClient(slices.Concat(r.options, more)...)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, progressTime)
	defer cancel()
	stop := context.AfterFunc(ctx, client.Close) // which fails the records that are in flight
	err = use(ctx, client)
	if stop() {
		client.Close()
	}
	return err
}

// recreatedIDs returns the ids of the recreator's topics that exist according to a broker.
func recreatedIDs(ctx context.Context, broker kmsg.Requestor) (ids [][16]byte, err error) {
	req := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new(recreatedInput)}, {Topic: new(recreatedOutput)}}}
	resp, err := req.RequestWith(ctx, broker)
	if err != nil {
		return nil, err
	}
	for _, t := range resp.Topics {
		if t.TopicID != [16]byte{} {
			ids = append(ids, t.TopicID)
		}
	}
	return ids, nil
}

// deleteRecreated deletes the recreator's topics by id, so that a late copy of the request cannot delete their successors.
func deleteRecreated(ctx context.Context, client *kgo.Client) error {
	ids, err := recreatedIDs(ctx, client)
	if err != nil || len(ids) == 0 {
		return err
	}
	req := kmsg.NewPtrDeleteTopicsRequest()
	for _, id := range ids {
		req.Topics = append(req.Topics, kmsg.DeleteTopicsRequestTopic{TopicID: id})
	}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		err = errors.Join(err, kerr.ErrorForCode(t.ErrorCode))
	}
	return err
}

// recreate replaces both topics, and writes the input. In between, it waits until all brokers have the new topics,
// because a broker with older metadata applies a request that has only their names to the old ones.
func (r *recreator) recreate(ctx context.Context, client *kgo.Client) error {
	if err := deleteRecreated(ctx, client); err != nil {
		return err
	}
	created, err := kadm.NewClient(client).CreateTopics(ctx, 1, -1, nil, recreatedInput, recreatedOutput)
	if err := errors.Join(err, created.Error()); err != nil {
		return err
	}
	r.inputID = created[recreatedInput].ID
	for _, broker := range client.SeedBrokers() {
		for {
			ids, err := recreatedIDs(ctx, broker)
			if slices.Contains(ids, r.inputID) && slices.Contains(ids, [16]byte(created[recreatedOutput].ID)) {
				break
			}
			if !sleep.For(ctx, 200*time.Millisecond) {
				return errors.Join(errors.New("a broker lacks the new topics"), err)
			}
		}
	}
	var input []string
	var records []*kgo.Record
	for i := range 2 {
		input = append(input, fmt.Sprintf("round %d, record %d", r.rounds, i))
		records = append(records, &kgo.Record{Topic: recreatedInput, Value: []byte(input[i])})
	}
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return err
	}
	r.input = input
	return nil
}

// errCopied means that the pipeline's committed offset is at the end of its input.
var errCopied = errors.New("all input is copied")

// copyAll runs the pipeline to the end of its input. Each transaction has a new producer, which speaks either protocol.
func (r *recreator) copyAll(ctx context.Context) error {
	for {
		versions := oneOf(r.random, kversion.Stable, kversion.V3_7_0)()
		err := r.withClient(ctx, r.copyNext, kgo.MaxVersions(versions), kgo.FetchMaxWait(200*time.Millisecond),
			kgo.TransactionalID(recreatedPipeline), kgo.TransactionTimeout(progressTime))
		if errors.Is(err, errCopied) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// copyNext copies the input record at the committed offset in a transaction, which it usually commits.
func (r *recreator) copyNext(ctx context.Context, client *kgo.Client) error {
	// This waits for the end of the previous producer's transaction. BeginTransaction ignores errors that it can retry
	// later, and an OffsetFetch for all topics omits a partition whose only offset is pending.
	if _, _, err := client.ProducerID(ctx); err != nil {
		return err
	}
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	committed, err := kadm.NewClient(client).FetchOffsets(kadm.RequireStable(ctx), recreatedPipeline)
	if err := errors.Join(err, committed.Error()); err != nil {
		return err
	}
	next, _ := committed.Lookup(recreatedInput, 0) // 0 if there is none
	if next.At >= int64(len(r.input)) {
		return errCopied
	}
	if err := r.sendOffset(ctx, client, next.At+1); err != nil {
		return err
	}
	client.AddConsumePartitions(map[string]map[int32]kgo.Offset{recreatedInput: {0: kgo.NewOffset().At(next.At)}})
	fetches := client.PollRecords(ctx, 1)
	if fetches.Empty() {
		return errors.Join(errors.New("no input record"), fetches.Err())
	}
	if err := client.ProduceSync(ctx, &kgo.Record{Topic: recreatedOutput, Value: fetches.Records()[0].Value}).FirstErr(); err != nil {
		return err
	}
	sleep.For(ctx, between(r.random, 0, 800))
	return client.EndTransaction(ctx, r.random.IntN(6) > 0)
}

// sendOffset adds the pipeline's next offset to the client's transaction.
func (r *recreator) sendOffset(ctx context.Context, client *kgo.Client, offset int64) error {
	id, epoch, err := client.ProducerID(ctx)
	if err != nil {
		return err
	}
	add := kmsg.AddOffsetsToTxnRequest{TransactionalID: recreatedPipeline, Group: recreatedPipeline, ProducerID: id, ProducerEpoch: epoch}
	added, err := add.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	commit := kmsg.TxnOffsetCommitRequest{
		TransactionalID: recreatedPipeline, Group: recreatedPipeline, ProducerID: id, ProducerEpoch: epoch, Generation: -1,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{
			Topic: recreatedInput, TopicID: r.inputID, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1}},
		}},
	}
	sent, err := commit.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	return errors.Join(kerr.ErrorForCode(added.ErrorCode), kerr.ErrorForCode(sent.Topics[0].Partitions[0].ErrorCode))
}

func (r *recreator) commitOtherGroups(ctx context.Context, client *kgo.Client) error {
	var offsets kadm.Offsets
	offsets.AddOffset(recreatedInput, 0, 1, -1)
	var commits errgroup.Group
	for i := range otherGroups {
		commits.Go(func() error {
			return kadm.NewClient(client).CommitAllOffsets(ctx, fmt.Sprint(recreatedPipeline, "-", i), offsets)
		})
	}
	return commits.Wait()
}

func TestRecreatorFindsLostRepeatedAndOldRecords(t *testing.T) {
	r := &recreator{input: []string{"a", "b"}}
	for _, values := range [][]string{{"a", "b"}, {}, {"b"}, {"a", "a", "b"}, {"old", "a", "b"}} {
		output := map[int64]*kgo.Record{}
		for i, value := range values {
			output[int64(2*i)] = &kgo.Record{Value: []byte(value)}
		}
		if found := r.check(output); (len(found) == 0) != (len(values) == 2) {
			t.Errorf("output %q: found %v", values, found)
		}
	}
}

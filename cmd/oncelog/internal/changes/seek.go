package changes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/times"
)

// ErrMembers is returned by Commit for a group that has members.
var ErrMembers = errors.New("the group has members")

// ErrLooksLikeTime is returned by Target.Offsets for an offset that no partition has, and that would be a recent time.
var ErrLooksLikeTime = errors.New("looks like a time, not an offset")

// A Target is a position to which a group's offsets are moved in each partition of a topic.
type Target struct {
	kind   string // "start", "end", "time" or "offset"
	number int64
}

// ParseTarget parses the position to which a group's offsets are to move: start or earliest, end or latest, a time or
// an offset. Its error text is meant to follow the name of the argument.
func ParseTarget(to string) (Target, error) {
	switch to {
	case "start", "earliest":
		return Target{kind: "start"}, nil
	case "end", "latest":
		return Target{kind: "end"}, nil
	}
	if ms, isTime := times.Parse(to, time.Now()); isTime {
		return Target{"time", ms}, nil
	}
	if strings.HasPrefix(to, "@") {
		return Target{}, fmt.Errorf("%q must be @ and milliseconds since 1970", to)
	}
	number, err := strconv.ParseInt(to, 10, 64)
	if err != nil {
		return Target{}, fmt.Errorf("must be start (earliest), end (latest), an offset, or a time such as %s, not %q", times.Examples, to)
	}
	if strings.ContainsAny(to, "+-") { // elsewhere, a sign counts from the end or from the committed offset
		return Target{}, fmt.Errorf("cannot be a number with a sign, such as %s: write the new offset itself, start or end", to)
	}
	return Target{"offset", number}, nil
}

// Offsets returns, for each partition of a topic, the offset to which t moves a group: the start, the end, a given
// offset, or the first record from a time on.
func (t Target) Offsets(ctx context.Context, admin *kadm.Client, topic string) (kadm.Offsets, error) {
	var listed kadm.ListedOffsets
	var err error
	switch t.kind {
	case "offset":
		return boundedOffsets(ctx, admin, t.number, topic)
	case "start":
		listed, err = admin.ListStartOffsets(ctx, topic)
	case "end":
		listed, err = admin.ListEndOffsets(ctx, topic)
	default:
		listed, err = admin.ListOffsetsAfterMilli(ctx, t.number, topic)
	}
	if err != nil {
		return nil, err
	}
	return listed.Offsets(), listed.Error()
}

// boundedOffsets returns the given offset for each partition of a topic, clamped to the partition's start and end
// offsets as Kafka's own tool does. The leader epoch is omitted, because the batch at that offset is not known.
func boundedOffsets(ctx context.Context, admin *kadm.Client, offset int64, topic string) (kadm.Offsets, error) {
	start, err := admin.ListStartOffsets(ctx, topic)
	if err != nil {
		return nil, err
	}
	end, err := admin.ListEndOffsets(ctx, topic)
	if err != nil {
		return nil, err
	}
	target, exists := make(kadm.Offsets), false
	end.Each(func(e kadm.ListedOffset) {
		exists = exists || offset <= e.Offset
		s, _ := start.Lookup(topic, e.Partition)
		target.AddOffset(topic, e.Partition, min(max(offset, s.Offset), e.Offset), -1)
	})
	if err := errors.Join(start.Error(), end.Error()); err != nil || exists {
		return target, err
	}
	return target, checkNotTime(offset, time.Now())
}

// checkNotTime returns ErrLooksLikeTime if number is a time near now, in seconds or milliseconds. Other large numbers,
// such as 999999999, are a common way to name the end.
func checkNotTime(number int64, now time.Time) error {
	from, to := now.AddDate(-10, 0, 0).UnixMilli(), now.AddDate(1, 0, 0).UnixMilli()
	for _, unit := range []int64{1, 1000} {
		if from/unit <= number && number <= to/unit {
			return fmt.Errorf("%d %w: write @%d for the time, or end", number, ErrLooksLikeTime, number*unit)
		}
	}
	return nil
}

// Commit sets the offsets of a consumer group or a share group; a share group also forgets its deliveries. It returns
// ErrMembers if the group is not empty.
func Commit(ctx context.Context, admin *kadm.Client, group string, to kadm.Offsets) error {
	var err error
	isShare := isShareGroup(ctx, admin, group) // the brokers would report a refused OffsetCommit as a problem
	if !isShare {
		committed, failure := admin.CommitOffsets(ctx, group, to)
		err = cmp.Or(failure, committed.Error())
	}
	if isShare || errors.Is(err, kerr.GroupIDNotFound) {
		altered, failure := admin.AlterShareGroupOffsets(ctx, group, to)
		err = cmp.Or(failure, altered.Error())
	}
	if errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.NonEmptyGroup) {
		return ErrMembers
	}
	return err
}

const maxSeekTopics = 1000

// A Seek is a request to move a group's offsets: either to a target in some topics, or to explicit offsets.
type Seek struct {
	Group   string     `json:"group"`
	Topics  []string   `json:"topics,omitempty"`
	To      string     `json:"to,omitempty"` // start, end, @MILLIS or an offset
	Offsets []Position `json:"offsets,omitempty"`
	Preview bool       `json:"preview,omitempty"` // return the offsets without committing them
	// Expect has positions of a preview. The request fails unless the group still is where their Now has it.
	Expect []Position `json:"expect,omitempty"`
}

// A Position is the new offset of a group in a partition.
type Position struct {
	Topic     string    `json:"topic"`
	Partition int32     `json:"partition"`
	Offset    int64     `json:"offset"`
	Metadata  string    `json:"metadata,omitempty"` // is committed with the offset
	Now       *Standing `json:"now,omitempty"`      // in a preview
}

func (s *server) seek(ctx context.Context, r *http.Request) (any, error) {
	var req Seek
	if err := decode(r, 1<<20, &req, `{"group": "billing", "topics": ["orders"], "to": "start"}`); err != nil {
		return nil, err
	}
	if req.Group == "" || (len(req.Topics) == 0) == (len(req.Offsets) == 0) || len(req.Topics) > maxSeekTopics {
		return nil, badRequest("name a group, and either offsets or at most %d topics", maxSeekTopics)
	}
	client, err := s.newClient()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	admin, resolve := kadm.NewClient(client), req.targetOffsets
	if len(req.Offsets) > 0 {
		resolve = req.givenOffsets
	}
	if err := req.checkExpected(ctx, client); err != nil {
		return nil, err
	}
	offsets, err := resolve(ctx, admin)
	if err != nil {
		return nil, err
	}
	positions := []Position{}
	for _, o := range offsets.Sorted() {
		positions = append(positions, Position{Topic: o.Topic, Partition: o.Partition, Offset: o.At})
	}
	if req.Preview {
		return positions, addStandings(ctx, client, req.Group, offsets.TopicsSet().Topics(), positions)
	}
	if err := Commit(ctx, admin, req.Group, offsets); errors.Is(err, ErrMembers) {
		return nil, fmt.Errorf("group %s has members, which would overwrite the new offsets: stop them first, then repeat this", req.Group)
	} else if err != nil {
		return nil, fmt.Errorf("move group %s: %w", req.Group, err)
	}
	return positions, nil
}

func (s *Seek) targetOffsets(ctx context.Context, admin *kadm.Client) (offsets kadm.Offsets, err error) {
	target, err := ParseTarget(s.To)
	if err != nil {
		return nil, badRequest("to %w", err)
	}
	for _, topic := range slices.Compact(slices.Sorted(slices.Values(s.Topics))) {
		found, err := target.Offsets(ctx, admin, topic)
		if errors.Is(err, ErrLooksLikeTime) {
			return nil, badRequest("to %w", err)
		} else if err != nil {
			return nil, topicError("find the offsets of", topic, err, "")
		}
		found.Each(offsets.Add)
	}
	return offsets, nil
}

// givenOffsets validates the explicit offsets of the request against the partitions' end offsets, and returns them. All
// are checked before the commit, because a commit can succeed for some partitions and fail for others.
func (s *Seek) givenOffsets(ctx context.Context, admin *kadm.Client) (offsets kadm.Offsets, err error) {
	for _, p := range s.Offsets {
		offsets.Add(kadm.Offset{Topic: p.Topic, Partition: p.Partition, At: p.Offset, LeaderEpoch: -1, Metadata: p.Metadata})
	}
	if s.To != "" || len(offsets) > maxSeekTopics {
		return nil, badRequest("offsets cannot be used with to, and can name at most %d topics", maxSeekTopics)
	}
	ends, err := admin.ListEndOffsets(ctx, offsets.TopicsSet().Topics()...)
	if err != nil {
		return nil, err
	}
	for _, p := range s.Offsets {
		end, exists := ends.Lookup(p.Topic, p.Partition)
		switch {
		case !exists || p.Partition < 0:
			return nil, statusError{http.StatusNotFound, fmt.Errorf("partition %s-%d does not exist", p.Topic, p.Partition)}
		case end.Err != nil:
			return nil, topicError("find the offsets of", p.Topic, end.Err, "")
		case p.Offset < 0 || p.Offset > end.Offset:
			return nil, badRequest("the offset in %s-%d must be from 0 to %d", p.Topic, p.Partition, end.Offset)
		}
	}
	return offsets, nil
}

package fetching

import (
	"encoding/json"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// tag is the number of oncelog's tagged field. Kafka numbers its own from 0, and ignores unknown ones. A response has
// the field only if the request has it.
const tag = 20_302

// A Report is the tagged field of a DescribeGroups response.
type Report struct {
	Members []Lagging `json:"members,omitempty"` // those that are not known to fetch all their partitions
	Error   string    `json:"error,omitempty"`   // why the members could not be checked

	Sessions map[string]Session `json:"sessions,omitempty"` // by member id; the response to AskSessions
}

// A Session holds what the coordinator has observed of a member, and Kafka's responses do not show.
type Session struct {
	Closed  bool          `json:"closed,omitempty"` // the connection of its last request has ended
	Timeout time.Duration `json:"timeout"`          // its session timeout
	Left    time.Duration `json:"left"`             // until its session expires
	Silent  time.Duration `json:"silent"`           // since its last sign of life

	// If a rebalance waits for the member, Awaited is for how long it has, and RebalanceLeft for how long it still will.
	Awaited       time.Duration `json:"awaited,omitempty"`
	RebalanceLeft time.Duration `json:"rebalanceLeft,omitempty"`
}

const sessionsQuestion = "sessions"

// AskSessions asks for Report.Sessions in place of Report.Members. That involves no other broker, and ends no long poll.
func AskSessions(request *kmsg.DescribeGroupsRequest) {
	request.UnknownTags.Set(tag, []byte(sessionsQuestion))
}

// AsksSessions reports whether a request was marked with AskSessions.
func AsksSessions(request *kmsg.DescribeGroupsRequest) (asks bool) {
	request.UnknownTags.Each(func(key uint32, value []byte) { asks = asks || key == tag && string(value) == sessionsQuestion })
	return asks
}

// A Lagging member is not known to fetch some of its partitions.
type Lagging struct {
	Member     string      `json:"member"`
	Client     string      `json:"client"`
	Verdict    Verdict     `json:"verdict"`
	Partitions []Partition `json:"partitions"` // without those that the caller may not describe
}

// A Range is a range of offsets that a share group has acknowledged or archived. A sorted list of them is the tagged
// field of a partition in a DescribeShareGroupOffsets response.
type Range struct {
	First int64 `json:"first"`
	Last  int64 `json:"last"`
}

// SkipFinished returns the first offset from start on that is in none of the sorted ranges, and the ranges after it. The stored
// start offset of a share group lags behind its acknowledgements.
func SkipFinished(start int64, finished []Range) (int64, []Range) {
	for len(finished) > 0 && finished[0].First <= start {
		start = max(start, finished[0].Last+1)
		finished = finished[1:]
	}
	return start, finished
}

// Ask adds oncelog's empty tagged field to a request, which asks the broker for the extra information in its response.
func Ask(tags *kmsg.Tags) { tags.Set(tag, nil) }

// IsAsked reports whether a request has oncelog's tagged field.
func IsAsked(tags *kmsg.Tags) (asked bool) {
	tags.Each(func(key uint32, _ []byte) { asked = asked || key == tag })
	return asked
}

// MarkInspection marks a Fetch as that of a tool that looks at the log, such as a search. It is left out of the History.
func MarkInspection(request *kmsg.FetchRequest) { Ask(&request.UnknownTags) }

// IsInspection reports whether a Fetch was marked with MarkInspection.
func IsInspection(request *kmsg.FetchRequest) bool { return IsAsked(&request.UnknownTags) }

// Respond stores value, encoded as JSON, in oncelog's tagged field of a response.
func Respond[T Report | []Range | HistoryReport](tags *kmsg.Tags, value T) {
	encoded, _ := json.Marshal(value) // these types always encode
	tags.Set(tag, encoded)
}

// Response decodes oncelog's tagged field of a response. ok is false if the broker has not sent it, or if it cannot be decoded.
func Response[T Report | []Range | HistoryReport](tags *kmsg.Tags) (value T, ok bool) {
	tags.Each(func(key uint32, encoded []byte) {
		if key == tag {
			ok = json.Unmarshal(encoded, &value) == nil
		}
	})
	return value, ok
}

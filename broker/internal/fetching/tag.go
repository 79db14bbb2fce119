package fetching

import (
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// tag is the number of oncelog's tagged field. Kafka numbers its own from 0, and ignores unknown ones. A response has
// the field only if the request has it.
const tag = 20_302

// A Report is the tagged field of a DescribeGroups response.
type Report struct {
	Members []Lagging `json:"members,omitempty"` // those that are not known to fetch all their partitions
	Error   string    `json:"error,omitempty"`   // why the members could not be checked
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

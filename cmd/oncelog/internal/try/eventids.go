package try

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/lazy"
)

var (
	// jsonField matches the text before the value, the name and the value of a field that is a word or a number.
	jsonField = lazy.Regexp(`("([\w.-]+)"\s*:\s*"?)([\w.:-]+)`)
	idName    = lazy.Regexp(`(?i:(?:^|[_.-])(?:id|key)|uuid)$|(?:Id|ID|Key)$`)
)

// eventIDs contains the values in use for each JSON field or header by which a program may deduplicate: it is named
// like an id, and has another value in each input record.
type eventIDs map[string]map[string]bool

func findEventIDs(input []*kgo.Record) eventIDs {
	ids := eventIDs{}
	for _, r := range input {
		replaceIDs(string(r.Value), r.Headers, func(name, id string) string {
			if ids[name] == nil {
				ids[name] = map[string]bool{}
			}
			ids[name][id] = true
			return id
		})
	}
	for name, used := range ids {
		if len(used) < len(input) {
			delete(ids, name)
		}
	}
	return ids
}

// renew returns value and headers with an unused id in place of each one that is in use, and marks their ids as used.
func (ids eventIDs) renew(value string, headers []kgo.RecordHeader) (string, []kgo.RecordHeader) {
	return replaceIDs(value, headers, func(name, id string) string {
		if used := ids[name]; used != nil {
			for used[id] {
				id = nextName(id)
			}
			used[id] = true
		}
		return id
	})
}

// replaceIDs returns copies of value and headers in which replace has set each field and header that is named like an id.
func replaceIDs(value string, headers []kgo.RecordHeader, replace func(name, id string) string) (string, []kgo.RecordHeader) {
	headers = slices.Clone(headers)
	for i, h := range headers {
		if idName().MatchString(h.Key) {
			headers[i].Value = []byte(replace("header "+h.Key, string(h.Value)))
		}
	}
	return jsonField().ReplaceAllStringFunc(value, func(field string) string {
		parts := jsonField().FindStringSubmatch(field)
		before, name, id := parts[1], parts[2], parts[3]
		if id == "null" || !idName().MatchString(name) {
			return field
		}
		return before + replace(name, id)
	}), headers
}

package conformance

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/internal/apiname"
	"github.com/oncelog/oncelog/internal/lazy"
	"github.com/oncelog/oncelog/internal/wire"
)

// varies is recorded in place of a result that differed between rounds.
const varies = "(varies)"

// salient is the set of request and response fields that rules are about. Names of topics and groups, messages,
// throttle times and the like are left out.
var salient = map[string]bool{
	"Acks": true, "ProducerID": true, "ProducerEpoch": true, "BaseSequence": true, "Records": true, "Control": true, "Commit": true,
	"Error": true, "BaseOffset": true, "HighWatermark": true, "LastStableOffset": true, "LogStartOffset": true, "FirstOffset": true,
	"IsolationLevel": true, "FetchOffset": true, "CurrentLeaderEpoch": true, "LeaderEpoch": true, "Offset": true, "EndOffset": true,
	"Generation": true, "State": true, "TransactionState": true, "CoordinatorType": true, "RequireStable": true,
	"SessionEpoch": true, "ReplicationFactor": true, "NumPartitions": true, "ProtocolType": true, "Protocol": true, "MemberEpoch": true,
	"ShareSessionEpoch": true, "MaxRecords": true, "ShareAcquireMode": true, "IsRenewAck": true, "AcknowledgeTypes": true,
	"AcknowledgeError": true, "LastOffset": true, "DeliveryCount": true, "StartOffset": true, "Lag": true,
	"Rack": true, "PreferredReadReplica": true,
}

// unset maps fields to the value that means "none". A field with that value is left out.
var unset = map[string]string{
	"LeaderEpoch": "-1", "CurrentLeaderEpoch": "-1", "LogStartOffset": "-1", "EndOffset": "-1",
	"ShareAcquireMode": "0", "IsRenewAck": "false", "AcknowledgeError": "NONE", "PreferredReadReplica": "-1",
}

// noWatermark is the high watermark in a fetch request that does not report one (KIP-1166).
const noWatermark = "9223372036854775807"

// exchangeSeparator separates a request from its response.
const exchangeSeparator = " -> "

// A normalizer removes from the observations of one case everything that differs between runs: names, ids, ports and times.
//
// Kafka's responses are recorded in this form. Whole messages would take ten times the space, so
// only a failed case saves them.
type normalizer struct {
	prefix    string // of the names that the case created
	producers map[string]string
	addresses []string
}

func newNormalizer(prefix string, addresses []string) *normalizer {
	return &normalizer{prefix: prefix + "-", producers: map[string]string{}, addresses: addresses}
}

var (
	uuidText     = lazy.Regexp(`[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}`)
	idText       = lazy.Regexp(`\[(\d{1,3} ){15}\d{1,3}\]`)
	timeText     = lazy.Regexp(`\b1[5-9]\d{11}\b`) // ms since 1970, of this century's first half
	durationText = lazy.Regexp(`\b\d+(\.\d+)?(ns|µs|ms|s|m\d+s)\b`)
	numberText   = lazy.Regexp(`\b\d{2,}\b`)
	valueText    = lazy.Regexp(`\b(\d+)/(\d+)/(\d+)\b`) // producer id, epoch and sequence, as in the record values of producer.batch
)

// text normalizes s for comparison across runs: it removes the prefix of the names that the case created, and puts
// placeholders in place of addresses, ids, times, durations and producer ids.
func (n *normalizer) text(s string) string {
	s = strings.ReplaceAll(s, n.prefix, "")
	for _, addr := range n.addresses {
		s = strings.ReplaceAll(s, addr, "host:port")
	}
	s = uuidText().ReplaceAllString(s, "(uuid)")
	s = idText().ReplaceAllString(s, "(id)")
	s = timeText().ReplaceAllString(s, "(time)")
	s = durationText().ReplaceAllString(s, "(duration)")
	return valueText().ReplaceAllStringFunc(s, func(value string) string {
		id, rest, _ := strings.Cut(value, "/")
		return n.producer(id) + "/" + rest
	})
}

// checkValue normalizes got, the value that a check observed. Bare numbers are replaced with producer placeholders only
// if the check's name, what, contains "producer id".
func (n *normalizer) checkValue(what, got string) string {
	got = n.text(got)
	if !strings.Contains(what, "producer id") {
		return got
	}
	return numberText().ReplaceAllStringFunc(got, func(number string) string {
		return cmp.Or(n.producers[number], number)
	})
}

// producer returns a stable placeholder for a producer id: P1, P2 and so on, in order of first appearance. "-1" is
// returned unchanged.
func (n *normalizer) producer(id string) string {
	if id == "-1" {
		return id
	}
	if n.producers[id] == "" {
		n.producers[id] = fmt.Sprintf("P%d", len(n.producers)+1)
	}
	return n.producers[id]
}

// exchanges returns a normalized line "request -> response", with only the fields that conformance rules are about, for
// each distinct exchange in entries. It omits attempts that were retried, and the requests of full kgo clients, which
// the case did not choose.
func (n *normalizer) exchanges(entries []wire.Entry) []string {
	type requestID struct {
		conn        int
		correlation int32
	}
	responses := map[requestID]wire.Entry{}
	for _, e := range entries {
		if e.Direction == "response" {
			responses[requestID{e.Conn, e.Correlation}] = e
		}
	}
	var lines []string
	for _, e := range entries {
		if e.Direction != "request" || e.Retried || e.ClientID == wholeClient {
			continue
		}
		request := e.What()
		if e.Problem != "" {
			request += " (" + e.Problem + ")"
		}
		line := strings.TrimSpace(request+" "+n.fields(e.Body)) + exchangeSeparator
		if result, ok := responses[requestID{e.Conn, e.Correlation}]; ok && e.API != "" {
			line += strings.TrimSpace(n.fields(result.Body) + " " + result.Problem)
		} else {
			line += "no answer"
		}
		// Recordings and stored reports have the names of package kerr, as codeName does.
		line = strings.ReplaceAll(line, apiname.NotLeader, kerr.NotLeaderForPartition.Message)
		if !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	return lines
}

// fields formats those fields of a JSON request or response body that conformance rules are about as normalized
// name=value pairs, in order and separated by spaces.
func (n *normalizer) fields(body json.RawMessage) string {
	var out []string
	dec := json.NewDecoder(bytes.NewReader(body))
	dec.UseNumber()
	name := ""
	var inObject []bool // for each open bracket: whether it is an object
	for {
		token, err := dec.Token()
		if err != nil {
			return strings.Join(settled(out), " ") // end of input; this program wrote the body, so it is valid
		}
		if d, ok := token.(json.Delim); ok {
			if d == '{' || d == '[' {
				inObject = append(inObject, d == '{')
			} else {
				inObject = inObject[:len(inObject)-1]
			}
			if d != '[' { // the elements of a list take its name
				name = ""
			}
			continue
		}
		isField := len(inObject) > 0 && inObject[len(inObject)-1]
		if key, ok := token.(string); ok && name == "" && isField {
			name = key
			continue
		}
		value := fmt.Sprint(token)
		if salient[name] && token != nil && value != "" && unset[name] != value && value != noWatermark {
			value = n.text(value)
			if name == "ProducerID" {
				value = n.producer(fmt.Sprint(token))
			}
			out = append(out, name+"="+value)
		}
		if isField {
			name = ""
		}
	}
}

// settled makes a list of name=value fields independent of the cluster's other topics and of the order of Kafka's hash
// tables: it sorts each run of error codes and removes consecutive duplicates. It modifies fields.
func settled(fields []string) []string {
	const code = "Error="
	for i := 0; i < len(fields); i++ {
		j := i
		for j < len(fields) && strings.HasPrefix(fields[j], code) {
			j++
		}
		slices.Sort(fields[i:j])
		i = max(i, j-1)
	}
	return slices.Compact(fields)
}

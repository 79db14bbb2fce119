package proxy

import (
	"fmt"
	"reflect"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/decision"
	"github.com/oncelog/oncelog/protocol"
)

// errorResponse builds the response with which Kafka refuses request with the error code. Depending on the code, each element
// of the request has it, such as a partition, a group or a resource, or the whole response. It returns an error if the response has
// no field for a code.
//
// Clients decide by the form: aiokafka retries a failed OffsetFetch that has partitions, and skips
// records otherwise. The reference is the broker's own refusal, because Kafka's getErrorResponse
// has another form than Kafka uses for a topic of Metadata.
func errorResponse(request kmsg.Request, code int16) (kmsg.Response, error) {
	if request.Key() == keyApiVersions && code == kerr.UnsupportedVersion.Code {
		return unsupportedVersion(max(request.GetVersion()-1, 0)), nil
	}
	response := request.ResponseKind()
	v := reflect.ValueOf(response).Elem()
	setDefault(v)
	response.SetVersion(request.GetVersion())
	copyElements(reflect.ValueOf(request).Elem(), v)
	completeElements(request, response)
	if _, err := protocol.Encode(nil, response); err != nil {
		return nil, err
	}
	return response, refusalOf(request, code).apply(response)
}

// unsupportedVersion returns the response to an ApiVersions request whose version is above highest (KIP-511).
func unsupportedVersion(highest int16) kmsg.Response {
	own := kmsg.ApiVersionsResponseApiKey{ApiKey: keyApiVersions, MaxVersion: highest}
	return &kmsg.ApiVersionsResponse{ErrorCode: kerr.UnsupportedVersion.Code, ApiKeys: []kmsg.ApiVersionsResponseApiKey{own}}
}

// A refusal is an error code for a response. For a Fetch or ShareFetch, it has the partitions of the request, because the response
// of a session can omit them.
type refusal struct {
	code         int16
	requested    []place
	acknowledged []place // those for which a ShareFetch acknowledges records
}

func refusalOf(request kmsg.Request, code int16) refusal {
	r := refusal{code: code}
	switch request := request.(type) {
	case *kmsg.FetchRequest:
		for _, t := range request.Topics {
			for _, one := range t.Partitions {
				r.requested = append(r.requested, place{t.Topic, t.TopicID, one.Partition})
			}
		}
	case *kmsg.ShareFetchRequest:
		for _, t := range request.Topics {
			for _, one := range t.Partitions {
				at := place{id: t.TopicID, partition: one.Partition}
				if r.requested = append(r.requested, at); len(one.AcknowledgementBatches) > 0 {
					r.acknowledged = append(r.acknowledged, at)
				}
			}
		}
	}
	return r
}

// apply turns response into the refusal. It returns an error if the response has no field for a code.
func (r refusal) apply(response kmsg.Response) error {
	if !decision.IsSessionError(response.Key(), r.code) {
		switch response := response.(type) {
		case *kmsg.FetchResponse:
			response.ErrorCode = 0 // with one, the client would read no partition
			failPlaces(response, distinct(r.requested, placesOf(response)), r.code)
		case *kmsg.ShareFetchResponse:
			if r.failShares(response); len(response.Topics) > 0 {
				return nil
			}
		case *kmsg.ShareAcknowledgeResponse:
			for _, t := range response.Topics {
				for i := range t.Partitions {
					leader := &t.Partitions[i].CurrentLeader
					leader.LeaderID, leader.LeaderEpoch = noLeader(r.code)
				}
			}
		case *kmsg.OffsetFetchResponse:
			removeOffsets(response)
		}
	}
	if !setErrorCodes(response, r.code) {
		return fmt.Errorf("a response to %s v%d cannot contain an error code", kmsg.NameForKey(response.Key()), response.GetVersion())
	}
	return nil
}

// failShares gives the code to the partitions of a ShareFetch and to their acknowledgements. As in Kafka, INVALID_RECORD_STATE
// concerns only the latter, if there are any.
func (r refusal) failShares(response *kmsg.ShareFetchResponse) {
	results := map[place]kmsg.ShareFetchResponseTopicPartition{}
	var served []place
	for _, t := range response.Topics {
		for _, one := range t.Partitions {
			at := place{id: t.TopicID, partition: one.Partition}
			results[at], served = one, append(served, at)
		}
	}
	response.ErrorCode, response.Topics = 0, nil
	topics, acknowledged := map[place]int{}, setOf(r.acknowledged)
	onlyAcknowledgements := r.code == kerr.InvalidRecordState.Code && len(r.acknowledged) > 0
	for _, at := range distinct(r.requested, served) {
		one := results[at]
		if !onlyAcknowledgements {
			one = kmsg.ShareFetchResponseTopicPartition{ErrorCode: r.code, AcknowledgeErrorCode: one.AcknowledgeErrorCode}
			one.CurrentLeader.LeaderID, one.CurrentLeader.LeaderEpoch = noLeader(r.code)
		}
		if one.Partition = at.partition; one.Records == nil {
			one.Records = []byte{} // Java's client cannot parse null records
		}
		if acknowledged[at] {
			one.AcknowledgeErrorCode = r.code
		}
		t := topicAt(&response.Topics, topics, at)
		t.TopicID, t.Partitions = at.id, append(t.Partitions, one)
	}
}

// noLeader returns the fields of a share group's response that name no current leader. Kafka sets them only with two codes.
func noLeader(code int16) (id, epoch int32) {
	if code == kerr.NotLeaderForPartition.Code || code == kerr.FencedLeaderEpoch.Code {
		return -1, -1
	}
	return 0, 0
}

// removeOffsets removes the results from an OffsetFetch response, so that a client that overlooks an error takes none for valid.
func removeOffsets(r *kmsg.OffsetFetchResponse) {
	r.ErrorCode = 0
	for _, topic := range r.Topics {
		for i := range topic.Partitions {
			p := &topic.Partitions[i]
			p.Offset, p.LeaderEpoch, p.Metadata = -1, -1, new("")
		}
	}
	for _, group := range r.Groups {
		for _, topic := range group.Topics {
			for i := range topic.Partitions {
				p := &topic.Partitions[i]
				p.Offset, p.LeaderEpoch, p.Metadata = -1, -1, new("")
			}
		}
	}
}

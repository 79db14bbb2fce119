package protocol

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestTheFirstErrorOfAResponseIsFound(t *testing.T) {
	top := kmsg.NewPtrInitProducerIDResponse()
	top.ErrorCode = 47
	deep := kmsg.NewPtrOffsetCommitResponse()
	for _, code := range []int16{0, 22, 25} {
		one := kmsg.NewOffsetCommitResponseTopic()
		one.Topic = fmt.Sprintf("t%d", code)
		one.Partitions = []kmsg.OffsetCommitResponseTopicPartition{{ErrorCode: code}}
		deep.Topics = append(deep.Topics, one)
	}
	named := kmsg.NewPtrCreateTopicsResponse()
	named.Topics = []kmsg.CreateTopicsResponseTopic{{ErrorCode: 36, ErrorMessage: new("topic t is there")}}
	unknown := kmsg.NewPtrMetadataResponse()
	unknown.Topics = []kmsg.MetadataResponseTopic{{ErrorCode: 3, Topic: new("orders")}}
	byID := kmsg.NewPtrMetadataResponse()
	byID.Topics = []kmsg.MetadataResponseTopic{{ErrorCode: 100}}
	for _, test := range []struct {
		response kmsg.Response
		want     Outcome
	}{
		{top, Outcome{Code: 47}},
		{deep, Outcome{Code: 22, Topic: "t22"}},
		{unknown, Outcome{Code: 3, Topic: "orders"}},
		{byID, Outcome{Code: 100}},
		{named, Outcome{Code: 36, Reason: "topic t is there"}},
		{kmsg.NewPtrFindCoordinatorResponse(), Outcome{}},
		{kmsg.NewPtrSASLHandshakeResponse(), Outcome{}},
	} {
		v := reflect.ValueOf(test.response).Elem()
		path := errorPathOf(v.Type())
		if got := path.find(v); got != test.want {
			t.Errorf("%T: %+v, want %+v", test.response, got, test.want)
		}
		if test.want.Reason == "" && testing.AllocsPerRun(10, func() { path.find(v) }) > 0 {
			t.Errorf("%T: looking for the error allocates", test.response)
		}
	}
}

// Serve reports the error code and reason of every request to Table.Answered, whether it succeeds, fails or has an API
// key that is not served.
func TestEveryOutcomeIsTold(t *testing.T) {
	table, err := NewTable(On(0, 5, func(_ context.Context, req *kmsg.EndTxnRequest, resp *kmsg.EndTxnResponse) error {
		switch req.TransactionalID {
		case "fenced":
			resp.ErrorCode = kerr.ProducerFenced.Code
		case "failed":
			return fmt.Errorf("epoch 1, want 2: %w", kerr.InvalidProducerEpoch)
		case "broken":
			return errors.New("disk on fire")
		}
		return nil
	}))
	if err != nil {
		t.Fatal(err)
	}
	var told []string
	table.Answered = func(r *Request, o Outcome, took time.Duration) {
		if took < 0 || took > time.Minute {
			t.Errorf("took %v", took)
		}
		told = append(told, fmt.Sprintf("%d %d %d: %s", r.Key, r.CorrelationID, o.Code, o.Reason))
		if r.Conn == nil || r.Conn.ID != 7 {
			t.Errorf("request %d came on connection %v, want 7", r.CorrelationID, r.Conn)
		}
	}
	ctx := WithConn(t.Context(), &Conn{ID: 7})
	for i, id := range []string{"fine", "fenced", "failed", "broken"} {
		r := kmsg.NewPtrEndTxnRequest()
		r.Version, r.TransactionalID = 5, id
		frame := kmsg.NewRequestFormatter().AppendRequest(nil, r, int32(i))[4:]
		if _, err := table.Serve(ctx, frame, nil); err != nil {
			t.Errorf("%s: %v", id, err)
		}
	}
	unserved := kmsg.NewRequestFormatter().AppendRequest(nil, kmsg.NewPtrMetadataRequest(), 4)[4:]
	if _, err := table.Serve(ctx, unserved, nil); !errors.Is(err, ErrClose) {
		t.Errorf("an API that is not served: %v", err)
	}
	want := []string{"26 0 0: ", "26 1 90: ", "26 2 47: epoch 1, want 2", "26 3 -1: disk on fire", "3 4 -1: api key 3 v0 is not served: close the connection"}
	if !reflect.DeepEqual(told, want) {
		t.Errorf("told %q, want %q", told, want)
	}
}

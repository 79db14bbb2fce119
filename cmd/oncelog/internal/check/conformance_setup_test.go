package check

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

func TestPlantedErrorFailsTheSetupOrTheRule(t *testing.T) {
	bug := plantedBug{response: func(resp kmsg.Response) {
		if end, ok := resp.(*kmsg.EndTxnResponse); ok {
			end.ErrorCode = kerr.InvalidRequest.Code
		}
	}}
	for id, inSetup := range map[string]bool{
		"read/aborted/1": true, "txn/retry/2": true, "group/offset/4": true,
		"txn/flow/1": false, "txn/zombie/3": false, "txn/sequence/3": false,
	} {
		r := bug.run(t, cli.ExitFailed, "", id)
		if got := r.Results[0]; got.SetupFailed() != inSetup {
			t.Errorf("want a failed setup: %t\n%s", inSetup, got.Text(nil))
		}
		if !inSetup {
			continue
		}
		wantText(t, r.Results[0].Reason, "its rule was not checked")
		bug.run(t, cli.ExitOK, id, id)
		for i := range r.Results[0].Checks {
			r.Results[0].Checks[i].Setup = false // as in a stored report without this field
		}
		bug.run(t, cli.ExitOK, reportJSON(t, r), id)
	}
}

func TestPlantedRefusalOfTopicsBreaksNoDeliveryRule(t *testing.T) {
	r := plantedBug{request: func(req kmsg.Request) bool {
		if create, ok := req.(*kmsg.CreateTopicsRequest); ok {
			create.Topics[0].ReplicationFactor = 99
		}
		return false
	}}.run(t, cli.ExitFailed, "", "idempotence", "read", "txn/flow", "txn/zombie", "txn/timeout", "share/acknowledge")
	for _, one := range r.Results {
		if !one.SetupFailed() {
			t.Error(one.Text(nil))
		}
	}
}

// The broker returns GROUP_ID_NOT_FOUND for a group without an OffsetCommit.
func TestPlantedUnknownGroupIsNoHangingTransaction(t *testing.T) {
	known := map[string]bool{}
	r := plantedBug{request: func(req kmsg.Request) bool {
		if commit, ok := req.(*kmsg.OffsetCommitRequest); ok {
			known[commit.Group] = true
		}
		return false
	}, response: func(resp kmsg.Response) {
		if fetch, ok := resp.(*kmsg.OffsetFetchResponse); ok && len(fetch.Groups) > 0 && !known[fetch.Groups[0].Group] {
			fetch.Groups[0].ErrorCode = kerr.GroupIDNotFound.Code
		}
	}}.run(t, cli.ExitOK, "", "txn/zombie/5", "txn/offset/3")
	wantText(t, r.Summary(), "2 passed")
}

// The broker has no topic ids, and rejects sequence 0 for a topic that was deleted and created again.
func TestPlantedProducerStateOutlivesATopicWithoutID(t *testing.T) {
	deleted := false
	r := plantedBug{response: func(resp kmsg.Response) {
		switch resp := resp.(type) {
		case *kmsg.ApiVersionsResponse:
			for i := range resp.ApiKeys {
				resp.ApiKeys[i].MaxVersion = min(resp.ApiKeys[i].MaxVersion, 9)
			}
		case *kmsg.DeleteTopicsResponse:
			deleted = true
		case *kmsg.ProduceResponse:
			if deleted {
				resp.Topics[0].Partitions[0].ErrorCode, deleted = kerr.OutOfOrderSequenceNumber.Code, false
			}
		}
	}}.run(t, cli.ExitFailed, "", "topic/delete/2", "topic/delete/4")
	wantText(t, r.Summary(), "1 skipped")
	wantText(t, r.Causes(), "sequence 0 of the producer of before")
}

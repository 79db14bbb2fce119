package server

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/testutil"
	"github.com/oncelog/oncelog/protocol"
)

func TestBudgetCoversAHandlerThatIgnoresIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		list := func(_ context.Context, _ *kmsg.ListGroupsRequest, resp *kmsg.ListGroupsResponse) error {
			resp.Groups = slices.Repeat([]kmsg.ListGroupsResponseGroup{{Group: strings.Repeat("g", 30_000)}}, 100)
			return nil
		}
		s, network := startServer(t, map[string]string{"oncelog.response.max.bytes": "1048576"}, protocol.On(0, 0, list))
		got := testutil.Ask(t, network, new(kmsg.ListGroupsRequest), new(kmsg.ListGroupsResponse))
		if got.ErrorCode != kerr.PolicyViolation.Code || len(got.Groups) != 0 {
			t.Errorf("error code %d, %d groups", got.ErrorCode, len(got.Groups))
		}
		stop(t, s)
	})
}

func TestUnreadResponsesLoseTheirConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		list := func(_ context.Context, _ *kmsg.ListGroupsRequest, resp *kmsg.ListGroupsResponse) error {
			resp.Groups = slices.Repeat([]kmsg.ListGroupsResponseGroup{{Group: strings.Repeat("g", 30_000)}}, 300)
			return nil
		}
		s, network := startServer(t, map[string]string{"oncelog.response.max.bytes": "10000000"}, protocol.On(0, 0, list))
		for range 5 {
			c := testutil.Dial(t, network)
			defer c.Close()
			testutil.Send(t, c, 1, new(kmsg.ListGroupsRequest))
			time.Sleep(3 * time.Second)
		}
		if open := s.Connections(); open != 1 {
			t.Errorf("%d connections hold a response of 9 MB each", open)
		}
		if got := testutil.Ask(t, network, new(kmsg.ListGroupsRequest), new(kmsg.ListGroupsResponse)); len(got.Groups) != 300 {
			t.Errorf("a client that reads got the error code %d", got.ErrorCode)
		}
		last := testutil.Dial(t, network)
		defer last.Close()
		testutil.Send(t, last, 1, new(kmsg.ListGroupsRequest))
		synctest.Wait()
		began := time.Now()
		if stop(t, s); time.Since(began) != lastWriteTime {
			t.Errorf("a client that does not read delayed the stop by %v", time.Since(began))
		}
	})
}

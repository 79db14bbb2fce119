package conformance

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var protocolOrderCases = []Case{{
	ID:          "protocol/order/1",
	Title:       "pipelined requests are processed, and their responses sent, in request order",
	Requirement: "SocketServer processes one request of a connection at a time",
	Run: func(t *T) {
		log := t.oneLog()
		c := t.dialNode(log.leader())
		var responses []func() *kmsg.ProduceResponse
		for i := range 50 {
			responses = append(responses, send[*kmsg.ProduceResponse](t, c, t.produceRequest(log, call{}, plain(fmt.Sprint(i)).encode())))
		}
		for i, result := range responses {
			one := t.produced(result())
			t.mustCode("Produce", one.ErrorCode, codeNone)
			t.equal("base offset", one.BaseOffset, i)
		}
	},
}, {
	ID:          "protocol/order/2",
	Title:       "a waiting Fetch delays later responses on its own connection, but not on other connections",
	Requirement: "SocketServer mutes a connection until the response to its request is sent",
	Run: func(t *T) {
		log := t.oneLog()
		c := t.dialNode(log.leader())
		parked := send[*kmsg.FetchResponse](t, c, t.fetchRequest(log, fetchCall{wait: 20000}))
		behind := send[*kmsg.ApiVersionsResponse](t, c, versionsRequest(t.cluster.nearest(keyApiVersions, 3)))
		t.fill(log, 1) // on another connection
		t.equal("batches of the parked fetch", len(t.readFetch(parked()).batches), 1)
		t.code("the request behind it", behind().ErrorCode, codeNone)
	},
}}

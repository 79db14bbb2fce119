package conformance

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var loginOrderCases = []Case{{
	ID:          "login/order/1",
	Title:       "before a client has logged in, the broker answers ApiVersions, and closes the connection at any other request",
	Requirement: "KIP-152; SaslServerAuthenticator.handleKafkaRequest",
	Needs:       []Need{{Access: anyLogin}},
	Run: func(t *T) {
		versions := versionsRequest(3)
		metadata := newest(t, kmsg.NewPtrMetadataRequest(), -1)
		early := kmsg.NewPtrSASLAuthenticateRequest()
		early.Version = 1
		for _, req := range []kmsg.Request{metadata, early} {
			c := t.dialWithoutLogin(t.any())
			t.code("ApiVersions", rpcOn[*kmsg.ApiVersionsResponse](t, c, versions).ErrorCode, codeNone)
			t.post(c, req)
			t.closed(requestName(req), c)
		}
	},
}}

var loginMechanismCases = []Case{{
	ID:          "login/mechanism/1",
	Title:       "a client that asks for an unknown mechanism is told which ones the broker offers",
	Requirement: "KIP-43; SaslServerAuthenticator.handleHandshakeRequest",
	Needs:       []Need{{Access: anyLogin}},
	Run: func(t *T) {
		c := t.dialWithoutLogin(t.any())
		result, err := c.handshake("UNKNOWN")
		t.must("SaslHandshake", "an answer", err)
		t.code("SaslHandshake", result.ErrorCode, codeUnsupportedMechanism)
		t.record("mechanisms", slices.Contains(result.SupportedMechanisms, t.login.Name()), "with "+t.login.Name(), fmt.Sprint(result.SupportedMechanisms))
	},
}}

package conformance

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var loginOrderCases = []Case{{
	ID:          "login/order/1",
	Title:       "before SaslHandshake, ApiVersions succeeds, and Metadata or SaslAuthenticate closes the connection",
	Requirement: "KIP-152; SaslServerAuthenticator.handleKafkaRequest",
	Needs:       []Need{{Access: anyLogin}},
	Run: func(t *T) {
		versions := versionsRequest(t.cluster.nearest(keyApiVersions, 3))
		metadata := newest(t, kmsg.NewPtrMetadataRequest(), -1)
		early := kmsg.NewPtrSASLAuthenticateRequest()
		early.Version = t.cluster.nearest(early.Key(), 1)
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
	Title:       "SaslHandshake with an unknown mechanism returns UNSUPPORTED_SASL_MECHANISM and the enabled mechanisms",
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

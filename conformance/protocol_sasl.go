package conformance

import "github.com/twmb/franz-go/pkg/kmsg"

var protocolSaslCases = []Case{{
	ID:          "protocol/sasl/1",
	Title:       "SaslHandshake v0 and v1 on a listener without SASL return ILLEGAL_SASL_STATE, and the connection stays open",
	Requirement: "KIP-43, KIP-152; KafkaApis.handleSaslHandshakeRequest",
	Level:       Should,
	Needs:       []Need{{Access: noLogin}, api(int16(kmsg.SASLHandshake), 0)},
	Run: func(t *T) {
		c := t.dialNode(t.any())
		for version := int16(0); version <= 1; version++ {
			req := kmsg.NewPtrSASLHandshakeRequest()
			req.Version, req.Mechanism = t.cluster.nearest(req.Key(), version), "PLAIN"
			t.code("SaslHandshake", rpcOn[*kmsg.SASLHandshakeResponse](t, c, req).ErrorCode, codeIllegalSaslState)
		}
		t.code("ApiVersions behind it", t.apiVersions(c, 3).ErrorCode, codeNone)
	},
}}

package conformance

import (
	"encoding/binary"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var protocolVersionsCases = []Case{{
	ID:          "protocol/versions/1",
	Title:       "ApiVersions with an unknown version returns UNSUPPORTED_VERSION in a v0 response",
	Requirement: "KIP-511; ApiVersionsRequest.getErrorResponse",
	Run: func(t *T) {
		c := t.dialNode(t.any())
		req := versionsRequest(3)
		frame := c.formatter.AppendRequest(nil, req, 77)[4:]
		binary.BigEndian.PutUint16(frame[2:], 99)
		t.must("ApiVersions 99", "sent", c.sendRaw(frame))
		result, err := c.readFrame()
		t.must("ApiVersions 99", "an answer", err)
		old := kmsg.NewPtrApiVersionsRequest()
		old.Version = 0
		resp, err := decode(old, 77, result)
		t.must("the answer at version 0", "it decodes", err)
		v := resp.(*kmsg.ApiVersionsResponse)
		t.code("its code", v.ErrorCode, codeUnsupportedVersion)
		if t.equal("keys told", len(v.ApiKeys), 1) {
			k := v.ApiKeys[0]
			own := t.cluster.apis[keyApiVersions]
			t.equal("key and range", fmt.Sprint(k.ApiKey, k.MinVersion, k.MaxVersion), fmt.Sprint(keyApiVersions, own.min, own.max))
		}
		again := t.apiVersions(c, 3)
		t.code("ApiVersions 3 on the same connection", again.ErrorCode, codeNone)
	},
}, {
	ID:          "protocol/versions/2",
	Title:       "ApiVersions is supported from v0, and each version returns the same number of api_keys",
	Requirement: "KIP-35, KIP-511; clients begin at 0, 2, 3, 4 and 5",
	Run: func(t *T) {
		own := t.cluster.apis[keyApiVersions]
		t.equal("lowest version", own.min, 0)
		for version := own.min; version <= min(own.max, 4); version++ {
			resp := t.apiVersions(t.dialNode(t.any()), version)
			t.code(fmt.Sprintf("ApiVersions %d", version), resp.ErrorCode, codeNone)
			t.equal("keys told", len(resp.ApiKeys), len(t.cluster.apis))
		}
	},
}, {
	ID:          "protocol/versions/3",
	Title:       "ApiVersions v3 with an empty or malformed client_software_name returns INVALID_REQUEST",
	Requirement: "KIP-511; ApiVersionsRequest.isValid",
	Needs:       []Need{api(keyApiVersions, 3)},
	Run: func(t *T) {
		for _, name := range []string{"", "-begins-with-a-dash", "white space"} {
			req := versionsRequest(3)
			req.ClientSoftwareName = name
			resp := rpcOn[*kmsg.ApiVersionsResponse](t, t.dialNode(t.any()), req)
			t.code("client software name "+name, resp.ErrorCode, codeInvalidRequest)
		}
	},
}, {
	ID:          "protocol/versions/4",
	Title:       "ApiVersions returns finalized_features with an epoch, within supported_features; v3 omits those with min_version=0",
	Requirement: "KIP-584; KAFKA-17011",
	Needs:       []Need{api(keyApiVersions, 4)},
	Run: func(t *T) {
		resp := t.apiVersions(t.dialNode(t.any()), 4)
		t.code("ApiVersions 4", resp.ErrorCode, codeNone)
		t.record("epoch of the finalized features", resp.FinalizedFeaturesEpoch >= 0, "0 or more", fmt.Sprint(resp.FinalizedFeaturesEpoch))
		supported := map[string]kmsg.ApiVersionsResponseSupportedFeature{}
		for _, f := range resp.SupportedFeatures {
			supported[f.Name] = f
		}
		for _, f := range resp.FinalizedFeatures {
			s, ok := supported[f.Name]
			t.record(f.Name, ok && f.MaxVersionLevel <= s.MaxVersion && f.MinVersionLevel >= s.MinVersion,
				fmt.Sprintf("within %d-%d", s.MinVersion, s.MaxVersion), fmt.Sprintf("%d-%d", f.MinVersionLevel, f.MaxVersionLevel))
		}
		old := t.apiVersions(t.dialNode(t.any()), 3)
		for _, f := range old.SupportedFeatures {
			t.record(f.Name+" at version 3", f.MinVersion > 0, "minimum above 0", fmt.Sprint(f.MinVersion))
		}
	},
}}

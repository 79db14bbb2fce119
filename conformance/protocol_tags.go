package conformance

import "github.com/twmb/franz-go/pkg/kmsg"

var protocolTagsCases = []Case{{
	ID:          "protocol/tags/1",
	Title:       "unknown tagged fields in a request are ignored",
	Requirement: "KIP-482",
	Needs:       []Need{api(keyMetadata, 9)},
	Run: func(t *T) {
		tp := t.newTopic(1)
		req := newest(t, kmsg.NewPtrMetadataRequest(), -1)
		one := kmsg.NewMetadataRequestTopic()
		one.Topic = &tp.name
		one.UnknownTags.Set(31, []byte("inside"))
		req.Topics = append(req.Topics, one)
		req.UnknownTags.Set(1000, []byte("outside"))
		resp := rpc[*kmsg.MetadataResponse](t, t.any(), req)
		if t.equal("topics", len(resp.Topics), 1) {
			t.code("its code", resp.Topics[0].ErrorCode, codeNone)
		}
	},
}}

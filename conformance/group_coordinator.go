package conformance

import "github.com/twmb/franz-go/pkg/kmsg"

var groupCoordinatorCases = []Case{{
	ID:          "group/coordinator/1",
	Title:       "FindCoordinator takes one key up to v3 and several in v4; an unknown key_type returns INVALID_REQUEST",
	Requirement: "KIP-699; FindCoordinator 4",
	Needs:       []Need{api(keyFindCoordinator, 4)},
	Run: func(t *T) {
		a, b := t.name("group"), t.name("group")
		find := func(version int16, kind int8, keys ...string) *kmsg.FindCoordinatorResponse {
			req := kmsg.NewPtrFindCoordinatorRequest()
			req.Version = version
			req.CoordinatorType = kind
			req.CoordinatorKey = keys[0]
			req.CoordinatorKeys = keys
			return rpc[*kmsg.FindCoordinatorResponse](t, t.any(), req)
		}
		t.coordinate(groupCoordinator, a, func(int32) int16 { return codeNone })
		for _, version := range []int16{0, 3} {
			old := find(min(t.cluster.nearest(keyFindCoordinator, version), 3), groupCoordinator, a)
			t.code("one key by the old shape", old.ErrorCode, codeNone)
			t.equal("a broker of the cluster", t.cluster.brokers[old.NodeID] != "", true)
		}
		several := find(4, groupCoordinator, a, b)
		if t.equal("keys answered", len(several.Coordinators), 2) {
			t.equal("first key", several.Coordinators[0].Key, a)
			t.code("its code", several.Coordinators[0].ErrorCode, codeNone)
		}
		unknown := find(4, 77, a)
		if t.equal("keys of an unknown kind answered", len(unknown.Coordinators), 1) {
			t.code("an unknown kind", unknown.Coordinators[0].ErrorCode, codeInvalidRequest)
		}
	},
}}

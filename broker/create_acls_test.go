package broker

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestTheHostOfANewACLIsChecked(t *testing.T) {
	b, _ := open(t, map[string]string{
		"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found": "true",
	})
	invalid := kerr.InvalidRequest.Code
	for host, want := range map[string]int16{
		"*": 0, "10.0.0.1": 0, "name": 0, "10.0.0.0/8": 0, "": invalid, "10.0.0.0/33": invalid, "/10.0.0.1": invalid,
		"fd00::/64": 0, "::/129": invalid, "::ffff:10.0.0.0/104": invalid,
	} {
		r := &kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{{
			ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "t", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			Principal: "User:a", Host: host, Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
		}}}
		if got := ask(t, b, r, new(kmsg.CreateACLsResponse)).Results[0].ErrorCode; got != want {
			t.Errorf("host %q: got code %d, want %d", host, got, want)
		}
	}
}

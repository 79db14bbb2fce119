package broker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
)

// CreateACLs: v1-3
//
// createACLs adds the requested ACLs to the cluster metadata, with one result for each.
//
//   - Each ACL is validated separately. The valid ones are in effect on this broker when it responds.
//   - An ACL that already exists is no error.
//
// Versions: v1 prefixed patterns (KIP-290); v2 flexible. Source: AclControlManager.
func (b *core) createACLs(ctx context.Context, req *kmsg.CreateACLsRequest, resp *kmsg.CreateACLsResponse) error {
	whole := cmp.Or(b.administersACLs(ctx, acl.Alter), checkChanges(ctx, len(req.Creations)))
	errs := make([]error, len(req.Creations))
	var add []acl.Rule
	for i, c := range req.Creations {
		r := acl.Rule{
			Resource: acl.ResourceType(c.ResourceType), Pattern: acl.Pattern(c.ResourcePatternType), Name: c.ResourceName,
			Principal: c.Principal, Host: c.Host, Operation: acl.Operation(c.Operation), Permission: acl.Permission(c.PermissionType),
		}
		if err := cmp.Or(r.Check(), checkACLHost(r.Host)); whole == nil && err != nil {
			errs[i] = kafkaerr.New(kerr.InvalidRequest, "%v", err)
			continue
		}
		add = append(add, r)
	}
	if whole == nil && len(add) > 0 {
		whole = b.metadata.AddACLs(ctx, add)
		b.logUnexpected("ACLs were not created", whole)
	}
	for _, err := range errs {
		err = cmp.Or(err, whole)
		result := protocol.Append(&resp.Results)
		result.ErrorCode, result.ErrorMessage = protocol.Code(err), protocol.Message(err)
	}
	return nil
}

// checkACLHost validates the host of a new ACL. Stored ACLs are not checked. Source: AclControlManager.validateHostPattern in Kafka 4.4.
func checkACLHost(host string) error {
	if host == "" {
		return errors.New("the host of an ACL cannot be empty; use * for all hosts")
	}
	if hosts, err := netip.ParsePrefix(host); strings.Contains(host, "/") && (err != nil || hosts.Addr().Is4In6()) {
		return fmt.Errorf("the host %q is not a valid range of addresses", phrase.Shorten(host, kafkaerr.MaxShownName))
	}
	return nil
}

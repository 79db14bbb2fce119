package broker

import (
	"cmp"
	"context"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/replication/cluster"
)

// AlterClientQuotas: v0-1
//
// alterClientQuotas sets or removes the quotas of users, client ids and IP addresses.
//
//   - Each entity has its own result; valid entries are applied even if others are rejected.
//
// Versions: v1 flexible.
func (b *core) alterClientQuotas(ctx context.Context, req *kmsg.AlterClientQuotasRequest, resp *kmsg.AlterClientQuotasResponse) error {
	requested, err := quotaAlterations(req)
	errs := make([]error, len(req.Entries))
	err = cmp.Or(b.permissionsOf(ctx).RequireCluster(acl.AlterConfigs), checkChanges(ctx, len(req.Entries)), err)
	if err == nil {
		errs, err = b.metadata.AlterQuotas(ctx, requested, req.ValidateOnly)
		b.logUnexpected("quotas were not altered", err)
	}
	for i, entry := range req.Entries {
		why := err
		if err == nil {
			why = errs[i]
		}
		result := protocol.Append(&resp.Entries)
		result.ErrorCode, result.ErrorMessage = protocol.Code(why), protocol.Message(why)
		for _, part := range entry.Entity {
			one := protocol.Append(&result.Entity)
			one.Type, one.Name = part.Type, part.Name
		}
	}
	return nil
}

// quotaAlterations converts the entries of req to changes of the cluster metadata.
//
// Errors: INVALID_REQUEST.
func quotaAlterations(req *kmsg.AlterClientQuotasRequest) ([]cluster.QuotaAlteration, error) {
	requested := make([]cluster.QuotaAlteration, len(req.Entries))
	for i, entry := range req.Entries {
		requested[i].Entity = cluster.QuotaEntity{}
		for _, part := range entry.Entity {
			if _, twice := requested[i].Entity[part.Type]; twice {
				return nil, kafkaerr.New(kerr.InvalidRequest, "Invalid client quota entity, %s is named twice", part.Type)
			}
			requested[i].Entity[part.Type] = part.Name
		}
		for _, op := range entry.Ops {
			one := cluster.QuotaOp{Key: op.Key}
			switch {
			case op.Remove:
			case math.IsNaN(op.Value) || math.IsInf(op.Value, 0): // Kafka accepts these values, which limit nothing
				return nil, kafkaerr.New(kerr.InvalidRequest, "Quota %s must be a number, not %v", op.Key, op.Value)
			default:
				one.Value = &op.Value
			}
			requested[i].Ops = append(requested[i].Ops, one)
		}
	}
	return requested, nil
}

package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/replication/cluster"
)

// scramTypes maps the protocol's numbers for SCRAM mechanisms to their names. Source:
// org.apache.kafka.clients.admin.ScramMechanism.
var scramTypes = map[int8]string{1: auth.ScramSHA256, 2: auth.ScramSHA512}

// DescribeUserScramCredentials: v0
//
//   - The response has the mechanisms and iteration counts of the requested users, or of all users, but no salts or keys.
//
// Source: org.apache.kafka.image.ScramImage.describe.
func (b *core) describeUserScramCredentials(ctx context.Context, req *kmsg.DescribeUserSCRAMCredentialsRequest, resp *kmsg.DescribeUserSCRAMCredentialsResponse) error {
	if err := b.permissionsOf(ctx).RequireCluster(acl.Describe); err != nil {
		resp.ErrorCode, resp.ErrorMessage = protocol.Code(err), protocol.Message(err)
		for range req.Users {
			refused := protocol.Append(&resp.Results)
			refused.ErrorCode, refused.ErrorMessage = resp.ErrorCode, resp.ErrorMessage
		}
		return nil
	}
	image := b.image()
	if len(req.Users) == 0 {
		for _, user := range image.ScramUsers() {
			describeScramUser(protocol.Append(&resp.Results), user)
		}
		return nil
	}
	times := countNames(req.Users, func(user *kmsg.DescribeUserSCRAMCredentialsRequestUser) string { return user.Name })
	for _, requested := range req.Users {
		user, ok := image.ScramUser(requested.Name)
		var err error
		switch {
		case times[requested.Name] == 0: // a duplicate that already has its result
			continue
		case times[requested.Name] > 1:
			err = kafkaerr.New(kerr.DuplicateResource, "Cannot describe SCRAM credentials for the same user twice in a single request: %s",
				requested.Name)
		case !ok:
			err = kafkaerr.New(kerr.ResourceNotFound, "Attempt to describe a user credential that does not exist: %s", requested.Name)
		}
		times[requested.Name] = 0
		result := protocol.Append(&resp.Results)
		if err == nil {
			describeScramUser(result, user)
		}
		result.User, result.ErrorCode, result.ErrorMessage = requested.Name, protocol.Code(err), protocol.Message(err)
	}
	return nil
}

func describeScramUser(result *kmsg.DescribeUserSCRAMCredentialsResponseResult, user *cluster.ScramUser) {
	result.User = user.Name
	for number := int8(1); number <= int8(len(scramTypes)); number++ {
		if c, ok := user.Credentials[scramTypes[number]]; ok {
			info := protocol.Append(&result.CredentialInfos)
			info.Mechanism, info.Iterations = number, c.Iterations
		}
	}
}

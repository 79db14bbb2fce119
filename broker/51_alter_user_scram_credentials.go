package broker

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/replication/cluster"
)

// AlterUserScramCredentials: v0
//
//   - The request sets and removes credentials. Each user gets one result; a user that is named twice is not changed.
//   - A client can log in with the new credentials as soon as the broker has responded.
//
// Source: org.apache.kafka.controller.ScramControlManager.
func (b *core) alterUserScramCredentials(ctx context.Context, req *kmsg.AlterUserSCRAMCredentialsRequest, resp *kmsg.AlterUserSCRAMCredentialsResponse) error {
	users, alterations, refused := scramAlterations(req)
	if err := cmp.Or(b.permissionsOf(ctx).RequireCluster(acl.Alter), checkChanges(ctx, len(users))); err != nil {
		for _, user := range users {
			refused[user] = err
		}
		alterations = nil
	}
	if len(alterations) > 0 {
		errs, err := b.metadata.AlterScram(ctx, alterations)
		b.logUnexpected("SCRAM credentials were not altered", err)
		for i, a := range alterations {
			refused[a.User] = err
			if err == nil {
				refused[a.User] = errs[i]
			}
		}
	}
	for _, user := range users {
		result := protocol.Append(&resp.Results)
		result.User, result.ErrorCode, result.ErrorMessage = user, protocol.Code(refused[user]), protocol.Message(refused[user])
	}
	return nil
}

// scramAlterations validates req and converts it to changes of the cluster metadata. It returns the distinct users that
// req names, the valid changes, and the error for each user that is rejected.
func scramAlterations(req *kmsg.AlterUserSCRAMCredentialsRequest) (users []string, alterations []cluster.ScramAlteration, refused map[string]error) {
	refused = map[string]error{}
	times := map[string]int{}
	take := func(user string, number int8, credential func(mechanism string) (*cluster.ScramCredential, error)) {
		if times[user]++; times[user] == 1 {
			users = append(users, user)
		}
		mechanism, known := scramTypes[number]
		switch {
		case refused[user] != nil:
		case user == "":
			refused[user] = kafkaerr.New(kerr.UnacceptableCredential, "Username must not be empty")
		case !known:
			refused[user] = kafkaerr.New(kerr.UnsupportedSaslMechanism, "Unknown SCRAM mechanism")
		case times[user] > 1:
			refused[user] = kafkaerr.New(kerr.DuplicateResource, "A user credential cannot be altered twice in the same request")
		default:
			c, err := credential(mechanism)
			if refused[user] = err; err == nil {
				alterations = append(alterations, cluster.ScramAlteration{User: user, Mechanism: mechanism, Credential: c})
			}
		}
	}
	for _, d := range req.Deletions {
		take(d.Name, d.Mechanism, func(string) (*cluster.ScramCredential, error) { return nil, nil })
	}
	for _, u := range req.Upsertions {
		take(u.Name, u.Mechanism, func(mechanism string) (*cluster.ScramCredential, error) {
			switch {
			case u.Iterations < auth.MinIterations:
				return nil, kafkaerr.New(kerr.UnacceptableCredential, "Too few iterations")
			case u.Iterations > auth.MaxIterations:
				return nil, kafkaerr.New(kerr.UnacceptableCredential, "Too many iterations")
			}
			c := cluster.ScramCredential(auth.NewCredential(mechanism, u.Salt, u.SaltedPassword, u.Iterations))
			return &c, nil
		})
	}
	kept := alterations[:0]
	for _, a := range alterations {
		if refused[a.User] == nil {
			kept = append(kept, a)
		}
	}
	return users, kept, refused
}

// SetPassword implements [Broker.SetPassword].
func (b *core) SetPassword(ctx context.Context, user, password string) error {
	var change []cluster.ScramAlteration
	for number := int8(1); number <= int8(len(scramTypes)); number++ {
		one, err := hashedPassword(scramTypes[number], user, password, auth.DefaultIterations)
		if err != nil {
			return err
		}
		change = append(change, one)
	}
	return b.storeCredentials(ctx, change...)
}

// storeCredentials sets SCRAM credentials. While the cluster has no working controller, it retries for about a minute.
func (b *core) storeCredentials(ctx context.Context, change ...cluster.ScramAlteration) error {
	return b.retryChange(ctx, func() error {
		_, err := b.metadata.AlterScram(ctx, change) // setting a credential has no error of its own
		return err
	})
}

// AddUser implements [Broker.AddUser].
func (b *core) AddUser(ctx context.Context, mechanism, user, password string, iterations int32) error {
	if _, exists := b.endpoints.ScramUser(mechanism, user); exists {
		return nil
	}
	one, err := hashedPassword(mechanism, user, password, iterations)
	if err == nil {
		err = b.storeCredentials(ctx, one)
	}
	return err
}

// AddHashedUser implements [Broker.AddHashedUser].
func (b *core) AddHashedUser(ctx context.Context, mechanism, user string, salt, salted []byte, iterations int32) error {
	if _, exists := b.endpoints.ScramUser(mechanism, user); exists {
		return nil
	}
	stored := cluster.ScramCredential(auth.NewCredential(mechanism, salt, salted, iterations))
	return b.storeCredentials(ctx, cluster.ScramAlteration{User: user, Mechanism: mechanism, Credential: &stored})
}

func hashedPassword(mechanism, user, password string, iterations int32) (cluster.ScramAlteration, error) {
	c, err := auth.HashPassword(mechanism, password, iterations)
	stored := cluster.ScramCredential(c)
	return cluster.ScramAlteration{User: user, Mechanism: mechanism, Credential: &stored}, err
}

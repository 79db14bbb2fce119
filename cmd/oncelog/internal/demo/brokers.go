package demo

import (
	"context"
	"maps"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/rig"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/login"
	"github.com/oncelog/oncelog/internal/auth"
)

// administrator is the superuser on brokers with users.
const administrator = "admin"

// logIn returns the SASL PLAIN mechanism for a user of the demo's own brokers, whose password is the user name.
func logIn(user string) sasl.Mechanism { return plain.Auth{User: user, Pass: user}.AsMechanism() }

// startBrokers starts the brokers that a demo needs, with their data in memory, and returns them with their addresses.
func (s *Stage) startBrokers(ctx context.Context, needs Needs) (r *rig.Rig, addresses []string, err error) {
	properties := map[string]string{
		"auto.create.topics.enable": "false", "auto.leader.rebalance.enable": "false",
		"group.consumer.min.heartbeat.interval.ms": "100", "group.consumer.heartbeat.interval.ms": "100", "group.consumer.assignment.interval.ms": "0",
		"group.share.min.record.lock.duration.ms": "1000",
		"group.share.record.lock.duration.ms":     "2000",
		"group.share.min.heartbeat.interval.ms":   "1000",
		"group.share.heartbeat.interval.ms":       "1000",
		"group.share.assignment.interval.ms":      "0",
	}
	if len(needs.Users) > 0 {
		users := login.Setup{Users: []login.User{{Name: administrator, Password: administrator}}}
		for _, name := range needs.Users {
			users.Users = append(users.Users, login.User{Name: name, Password: name})
		}
		properties["listeners"] = users.Protocol() + "://127.0.0.1:0"
		maps.Copy(properties, users.Logins(users.Protocol()))
		maps.Copy(properties, users.Permissions())
		properties["sasl.enabled.mechanisms"] = auth.Plain // the only mechanism available in a browser
	}
	r = new(rig.Rig)
	if err := r.OpenMemory(ctx, max(needs.Brokers, 1), broker.Config{Properties: properties, Listen: s.listen}); err != nil {
		return nil, nil, err
	}
	return r, r.Bootstrap(), nil
}

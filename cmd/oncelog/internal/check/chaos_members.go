package check

import (
	"context"
	"slices"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/admin"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/processes"
	"github.com/oncelog/oncelog/conformance/nemesis"
)

// chaosBrokers extends the broker processes of a chaos run so that one more broker can join and leave.
type chaosBrokers struct {
	*processes.Brokers
	app  *cli.App
	plan *local.Plan
}

var _ nemesis.Members = (*chaosBrokers)(nil)

// joinerID is the node id of the broker that joins the others.
const joinerID = chaosBrokerCount + 1

// Add starts an additional broker with the configuration that cluster add prints, waits until it serves, and returns
// its node id. If an earlier attempt did not get that far, Add starts the same broker again. A broker that was removed
// comes back with the same id and the contents of its directory.
func (c *chaosBrokers) Add(ctx context.Context) (int32, error) {
	if !slices.Contains(c.Nodes(), joinerID) {
		joiner, err := c.joiner(ctx)
		if err != nil {
			return 0, err
		}
		c.Join(joiner)
	}
	if err := c.Start(joinerID); err != nil {
		return 0, err
	}
	return joinerID, c.AwaitServing(ctx, joinerID)
}

func (c *chaosBrokers) joiner(ctx context.Context) (*local.Node, error) {
	client, err := c.Client()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	properties, err := admin.JoinConfig{Host: "localhost", ID: joinerID, Port: 1}.Properties(ctx, client) // the plan chooses the ports
	if err != nil {
		return nil, err
	}
	n, err := c.plan.Node(joinerID)
	if err != nil {
		return nil, err
	}
	const servers = "controller.quorum.bootstrap.servers"
	n.Properties[servers] = properties[servers]
	return n, nil
}

// Remove drains and unregisters the broker, as cluster remove --drain does, and then terminates its process.
func (c *chaosBrokers) Remove(ctx context.Context, node int32) error {
	client, err := c.Client()
	if err != nil {
		return err
	}
	defer client.Close()
	if _, err := admin.NewRemoval(c.app, client, node).Unregister(ctx, true); err != nil {
		return err
	}
	if !c.Ended(node) {
		if err := c.Terminate(node); err != nil {
			return err
		}
	}
	c.Forget(node)
	return nil
}

package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/phrase"
)

// A JoinConfig holds the parameters of a broker that is to join a cluster.
type JoinConfig struct {
	Host, dir string
	ID        int32
	Port      int
}

func clusterAdd(a *cli.App) *cobra.Command {
	j := JoinConfig{}
	show := func(ctx context.Context, client *kgo.Client, _ []string) error {
		properties, notes, err := j.configure(ctx, client)
		if err != nil {
			return err
		}
		for _, note := range notes {
			fmt.Fprintln(a.Err, phrase.Printable(note))
		}
		if a.Format == "json" {
			return a.PrintJSON(properties)
		}
		_, err = fmt.Fprintln(a.Out, formatProperties(properties, ""))
		return err
	}
	cmd := &cobra.Command{
		Use: "add", Short: "Print the configuration with which a new broker joins the cluster",
		Long: `Print the configuration of one more broker, with the settings and listeners of
those that are running. Start it on its machine:

  oncelog cluster add --host host4 --log-dirs /var/data > server.properties
  oncelog serve -c server.properties

Pass flags such as --http, --token-file and --schema-registry to serve yourself.
The command fails, and names the remedy, if the brokers differ in their
settings, or have TLS or a login other than SCRAM for clients.

New topics get replicas on it. Move existing ones with kafka-reassign-partitions.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			// A paused broker still accepts connections, so a request must end in time for another attempt.
			return a.ReadWithClient(show, kgo.RequestTimeoutOverhead(max(a.Client.Timeout/statusRequests, time.Second)))(cmd, args)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&j.Host, "host", "localhost", "host name at which clients and other brokers reach the new broker")
	flags.StringVar(&j.dir, "log-dirs", "data", "directory for its data")
	flags.Int32Var(&j.ID, "node-id", -1, "node id of the new broker; -1: the first free one")
	flags.IntVar(&j.Port, "port", 0, "client port; brokers connect to the next port; 0: the first free ports after those of the other brokers")
	return cmd
}

// formatProperties returns the lines of a properties file, each after indent, without a final line break.
func formatProperties(properties map[string]string, indent string) string {
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		lines = append(lines, indent+broker.FormatProperty(name, properties[name]))
	}
	return strings.Join(lines, "\n")
}

// Properties queries the cluster and returns the configuration with which the new broker joins it, and behaves like the
// running brokers. If j has no node id or port, it chooses one above those in use. It fails until the cluster has noticed
// that a broker is down, so the caller should retry after a transient error.
func (j JoinConfig) Properties(ctx context.Context, client *kgo.Client) (map[string]string, error) {
	properties, _, err := j.configure(ctx, client)
	return properties, err
}

// configure implements Properties, and also returns notes for the user about what the configuration lacks.
func (j JoinConfig) configure(ctx context.Context, client *kgo.Client) (properties map[string]string, notes []string, err error) {
	if isEveryInterface(j.Host) {
		return nil, nil, cli.Usage("--host must be a name or an address at which others reach the new broker, not %q", j.Host)
	}
	c, err := describeMembers(ctx, client)
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return nil, nil, cli.Failed(cli.ExitFailed, "%w\n  log in as a user with the permissions Describe and DescribeConfigs on the cluster, "+
			"or copy the file of a broker", err)
	}
	if err != nil {
		return nil, nil, err
	}
	own, err := j.identity(c)
	if err != nil {
		return nil, nil, err
	}
	properties, err = sharedSettings(c.running)
	if err == nil {
		err = checkOneHost(c.running)
	}
	if err != nil {
		return nil, nil, cli.Failed(cli.ExitFailed, "%w.\n  In the copy, remove controller.quorum.voters and broker.id, put the new broker's "+
			"addresses into listeners and advertised.listeners, and set:\n%s", err, formatProperties(own, "    "))
	}
	addresses, err := j.addresses(c)
	if err != nil {
		return nil, nil, err
	}
	maps.Copy(properties, own)
	maps.Copy(properties, addresses)
	return properties, c.notes(), nil
}

// identity returns the settings by which the new broker finds the cluster and its own data.
func (j JoinConfig) identity(c *members) (map[string]string, error) {
	if slices.Contains(c.ids, j.ID) {
		return nil, cli.Usage("broker %d already exists; choose another --node-id", j.ID)
	}
	if len(c.voters) == 0 {
		return nil, cli.Failed(cli.ExitFailed, "the broker does not accept other brokers. Restart it with cluster.id=%s, "+
			"and with a controller listener in listeners, such as CONTROLLER://host:9093", c.clusterID)
	}
	id := j.ID
	if id < 0 {
		id = slices.Max(c.ids) + 1
	}
	var servers []string
	for _, voter := range c.voters {
		servers = append(servers, voter.address())
	}
	return map[string]string{
		"node.id": strconv.Itoa(int(id)), "cluster.id": c.clusterID, "log.dirs": j.dir,
		"controller.quorum.bootstrap.servers": strings.Join(servers, ","),
	}, nil
}

// addresses returns listeners and advertised.listeners for the new broker, with consecutive ports.
func (j JoinConfig) addresses(c *members) (map[string]string, error) {
	names := c.running[0].listenerNames()
	first := cmp.Or(j.Port, c.highestPort+1)
	if first < 1 || first+len(names)-1 > math.MaxUint16 {
		return nil, cli.Usage("the new broker needs %d ports from %d on, which do not exist; choose another --port", len(names), first)
	}
	var listeners, advertised []string
	for i, name := range names {
		bound, public, err := hostsFor(name, j.Host, c)
		if err != nil {
			return nil, err
		}
		listeners = append(listeners, listener{name, bound, first + i}.String())
		advertised = append(advertised, listener{name, public, first + i}.String())
	}
	return map[string]string{"listeners": strings.Join(listeners, ","), "advertised.listeners": strings.Join(advertised, ",")}, nil
}

// describeQuorum sends DescribeQuorum for the metadata partition. Without an error, the response has exactly one topic
// with one partition.
func describeQuorum(ctx context.Context, client kmsg.Requestor) (*kmsg.DescribeQuorumResponse, error) {
	req := kmsg.NewPtrDescribeQuorumRequest()
	req.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}
	resp, err := req.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return nil, fmt.Errorf("the response to DescribeQuorum must have one topic with one partition, but has %d topics", len(resp.Topics))
	}
	return resp, kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}

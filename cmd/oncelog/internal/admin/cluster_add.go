package admin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// A JoinConfig holds the parameters of a broker that is to join a cluster.
type JoinConfig struct {
	Host, dir string
	ID        int32
	Port      int
}

func clusterAdd(a *cli.App) *cobra.Command {
	j := JoinConfig{}
	cmd := &cobra.Command{
		Use: "add", Short: "Print the configuration with which a new broker joins the cluster",
		Long: `Print the configuration of one more broker. Start it on its machine:

  oncelog cluster add --host host4 --log-dirs /var/data > server.properties
  oncelog serve -c server.properties

New topics get replicas on it. Move existing ones with kafka-reassign-partitions.`,
		RunE: a.RunWithClient(func(ctx context.Context, client *kgo.Client, _ []string) error {
			properties, err := j.Properties(ctx, client)
			if err != nil {
				return err
			}
			if a.Format == "json" {
				return a.PrintJSON(properties)
			}
			for _, name := range slices.Sorted(maps.Keys(properties)) {
				if _, err := fmt.Fprintf(a.Out, "%s=%s\n", name, properties[name]); err != nil {
					return err
				}
			}
			return nil
		}),
	}
	flags := cmd.Flags()
	flags.StringVar(&j.Host, "host", "localhost", "host name at which clients and other brokers reach the new broker")
	flags.StringVar(&j.dir, "log-dirs", "data", "directory for its data")
	flags.Int32Var(&j.ID, "node-id", -1, "node id of the new broker; -1: the first free one")
	flags.IntVar(&j.Port, "port", 0, "client port; brokers connect to the next port; 0: the first free ports after those of the other brokers")
	return cmd
}

// Properties queries the cluster and returns the configuration with which the new broker joins it. If j has no node id
// or port, it chooses one above those in use.
func (j JoinConfig) Properties(ctx context.Context, client *kgo.Client) (map[string]string, error) {
	meta, err := kadm.NewClient(client).BrokerMetadata(ctx)
	if err != nil {
		return nil, err
	}
	quorum, err := describeQuorum(ctx, client)
	if err != nil {
		return nil, fmt.Errorf("ask for the quorum: %w", err)
	}
	var ids []int32
	var hosts, servers []string
	port := 0 // above the ports of all brokers
	for _, b := range meta.Brokers {
		ids = append(ids, b.NodeID)
		port = max(port, int(b.Port)+1)
	}
	for _, node := range quorum.Nodes { // includes the brokers that are down
		ids = append(ids, node.NodeID)
		for _, l := range node.Listeners {
			hosts = append(hosts, l.Host)
			servers = append(servers, net.JoinHostPort(l.Host, strconv.Itoa(int(l.Port))))
			port = max(port, int(l.Port)+1)
		}
	}
	if slices.Contains(ids, j.ID) {
		return nil, cli.Usage("broker %d already exists; choose another --node-id", j.ID)
	}
	if len(servers) == 0 {
		return nil, cli.Failed(cli.ExitFailed, "the broker does not accept other brokers. Restart it with cluster.id=%s, "+
			"and with a controller listener in listeners, such as CONTROLLER://host:9093", meta.Cluster)
	}
	id := j.ID
	if id < 0 {
		id = slices.Max(ids) + 1
	}
	port = cmp.Or(j.Port, port)
	return map[string]string{
		"node.id": strconv.Itoa(int(id)), "cluster.id": meta.Cluster, "log.dirs": j.dir, "controller.listener.names": "CONTROLLER",
		"listeners": listenersAt(listenHost(j.Host, hosts), port), "advertised.listeners": listenersAt(j.Host, port),
		"controller.quorum.bootstrap.servers": strings.Join(servers, ","),
	}, nil
}

// listenersAt returns a client listener at port, and a controller listener at the next port.
func listenersAt(host string, port int) string {
	return fmt.Sprintf("PLAINTEXT://%s,CONTROLLER://%s",
		net.JoinHostPort(host, strconv.Itoa(port)), net.JoinHostPort(host, strconv.Itoa(port+1)))
}

// listenHost returns the host on which a new broker listens. If it and the other brokers all have loopback addresses, that
// is its own, so that it does not open a local cluster to the network. Otherwise it is "", for all interfaces.
func listenHost(own string, others []string) string {
	remote := func(host string) bool { return host != "localhost" && !net.ParseIP(host).IsLoopback() }
	if remote(own) || slices.ContainsFunc(others, remote) {
		return ""
	}
	return own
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

package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/testkit/explain"
)

// ClusterCommand returns the command "oncelog cluster".
func ClusterCommand(a *cli.App) *cobra.Command {
	return a.CommandGroup(&cobra.Command{
		Use:   "cluster",
		Short: "Show, add, remove, kill, pause and partition brokers",
		Long: `Show, add and remove the brokers of any cluster.

Kill, pause and partition the brokers of oncelog dev, if it runs with --faults or
--processes. oncelog fault does the same by rules, which can wait for a request.`,
	}, append(ClusterFaultCommands(a), clusterStatusCommand(a), clusterAdd(a), clusterRemove(a))...)
}

// A clusterBroker is one broker as cluster status shows it.
type clusterBroker struct {
	ID         int32  `json:"node_id"`
	Address    string `json:"address"`
	Rack       string `json:"rack,omitempty"`
	Controller bool   `json:"controller"`
	Leaders    int    `json:"leaders"`
	Replicas   int    `json:"replicas"`
	// Fenced reports whether the broker is registered but does not respond.
	Fenced bool `json:"fenced"`
	// Quorum is the broker's role in the metadata quorum: leader, voter or observer. Lag is the number of metadata records
	// that the broker lacks, or -1 if the leader has not heard from it.
	Quorum string `json:"quorum,omitempty"`
	Lag    int64  `json:"lag"`
}

// A ClusterStatus summarizes the metadata of a cluster, including internal topics.
type ClusterStatus struct {
	ClusterID  string          `json:"cluster_id"`
	Controller int32           `json:"controller"`
	Brokers    []clusterBroker `json:"brokers"`
	Partitions int             `json:"partitions"`
	// Quorum is the reason why the state of the metadata quorum is unknown. It is empty if the state is known.
	Quorum string `json:"quorum_error,omitempty"`
	// NoMajority is the reason why the metadata has no majority of its voters. It is empty if it has one.
	NoMajority      string   `json:"metadata_without_majority,omitempty"`
	Leaderless      []string `json:"without_leader"`
	UnderReplicated []string `json:"under_replicated"`
	// Silent lists the brokers that did not respond to this command, or returned an error. Their replicas count as not in sync.
	Silent []int32 `json:"not_responding,omitempty"`
	// WithoutMajority and TwoReplicas, which lists topics, are set only for a cluster of oncelog.
	WithoutMajority []explain.Stopped `json:"without_majority,omitempty"`
	TwoReplicas     []string          `json:"two_replicas,omitempty"`
	// TooFewReplicas lists the internal topics that have fewer replicas than they would get now, and Reassignment adds those.
	TooFewReplicas []shortTopic  `json:"too_few_replicas,omitempty"`
	Reassignment   *reassignment `json:"reassignment,omitempty"`

	replicas  map[int32]int // number of replicas by broker
	unchecked error         // why TooFewReplicas is not known
	refused   error         // of a request that a broker offers, but has rejected
}

// statusOf summarizes the metadata: the leaders and replicas of each broker, in order of id, and the partitions that
// are leaderless or under-replicated.
func statusOf(meta kadm.Metadata) (ClusterStatus, error) {
	s := ClusterStatus{ClusterID: meta.Cluster, Controller: meta.Controller, Brokers: []clusterBroker{}, Leaderless: []string{},
		UnderReplicated: []string{}}
	leaders, replicas := map[int32]int{}, map[int32]int{}
	for _, topic := range meta.Topics.Sorted() {
		if topic.Err != nil {
			return s, fmt.Errorf("topic %s: %w", topic.Topic, topic.Err)
		}
		for _, p := range topic.Partitions.Sorted() {
			if p.Err != nil && !errors.Is(p.Err, kerr.LeaderNotAvailable) && !errors.Is(p.Err, kerr.ReplicaNotAvailable) {
				return s, fmt.Errorf("%s-%d: %w", p.Topic, p.Partition, p.Err)
			}
			s.Partitions++
			name := fmt.Sprintf("%s-%d", p.Topic, p.Partition)
			if p.Leader < 0 {
				s.Leaderless = append(s.Leaderless, name)
			} else {
				leaders[p.Leader]++
			}
			if len(p.ISR) < len(p.Replicas) {
				s.UnderReplicated = append(s.UnderReplicated, name)
			}
			for _, r := range p.Replicas {
				replicas[r]++
			}
		}
	}
	s.replicas = replicas
	for _, b := range meta.Brokers { // kadm sorts them
		one := clusterBroker{ID: b.NodeID, Address: fmt.Sprintf("%s:%d", b.Host, b.Port), Controller: b.NodeID == meta.Controller, Leaders: leaders[b.NodeID], Replicas: replicas[b.NodeID]}
		if b.Rack != nil {
			one.Rack = *b.Rack
		}
		s.Brokers = append(s.Brokers, one)
	}
	return s, nil
}

// addFenced merges the brokers of a DescribeCluster response into s: it marks the fenced ones, and adds those that the
// metadata did not list. These were fenced then, so no request of status has confirmed that they run.
func (s *ClusterStatus) addFenced(brokers []kmsg.DescribeClusterResponseBroker) {
	for _, b := range brokers {
		if at := slices.IndexFunc(s.Brokers, func(have clusterBroker) bool { return have.ID == b.NodeID }); at >= 0 {
			s.Brokers[at].Fenced = b.IsFenced
			continue
		}
		one := clusterBroker{ID: b.NodeID, Address: fmt.Sprintf("%s:%d", b.Host, b.Port), Replicas: s.replicas[b.NodeID], Fenced: true}
		if b.Rack != nil {
			one.Rack = *b.Rack
		}
		s.Brokers = append(s.Brokers, one)
	}
	slices.SortFunc(s.Brokers, func(a, b clusterBroker) int { return cmp.Compare(a.ID, b.ID) })
}

// addQuorum sets each broker's role in the metadata quorum, and its lag behind the end of the metadata log.
func (s *ClusterStatus) addQuorum(state kmsg.DescribeQuorumResponseTopicPartition) {
	end := int64(0)
	for _, m := range state.CurrentVoters {
		end = max(end, m.LogEndOffset)
	}
	for role, members := range map[string][]kmsg.DescribeQuorumResponseTopicPartitionReplicaState{"voter": state.CurrentVoters, "observer": state.Observers} {
		for _, m := range members {
			at := slices.IndexFunc(s.Brokers, func(b clusterBroker) bool { return b.ID == m.ReplicaID })
			if at < 0 {
				continue // a dedicated controller, as Kafka can have
			}
			b := &s.Brokers[at]
			b.Quorum, b.Lag = role, end-m.LogEndOffset
			if m.LogEndOffset < 0 {
				b.Lag = -1
			}
			if m.ReplicaID == state.LeaderID {
				b.Quorum = "leader"
			}
		}
	}
}

// statusRequests is about the number of requests that status sends in sequence. Each gets its share of --timeout before
// status tries another broker, because a paused broker still accepts connections.
const statusRequests = 10

// electionShare is the part of --timeout for which status waits for an election.
const electionShare = 3

func clusterStatusCommand(a *cli.App) *cobra.Command {
	var access []string // the connection flags of Kafka's tools
	show := func(ctx context.Context, client *kgo.Client, _ []string) error {
		election := a.Client.Timeout / electionShare
		status, err := settledStatus(ctx, election, func() (ClusterStatus, error) { return fetchStatus(ctx, client, election) })
		if err != nil {
			return err
		}
		if status.unchecked != nil {
			fmt.Fprintln(a.Err, "Not checked: the replicas of the internal topics. That needs the permission DescribeConfigs on the cluster.")
		}
		return cmp.Or(printStatus(a, status, access), status.verdict())
	}
	return &cobra.Command{
		Use: "status", Short: "Show brokers, and partitions without leader or replicas",
		Long: `Show the brokers, and the partitions without a leader or with replicas that are behind.
Name each internal topic that has fewer replicas than it would get now, with the commands
that add them. The command waits a third of --timeout for an election that is under way.

Exit code 1: a partition has no leader or no majority, or the metadata has no majority.
Exit code 4: a broker that is not fenced did not respond, or rejected a request.
Replicas that are behind or too few do not change the exit code.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if file := cmd.Flag("command-config").Value.String(); file != "" {
				access = []string{"--command-config", file}
			}
			return a.ReadWithClient(show, kgo.RequestTimeoutOverhead(max(a.Client.Timeout/statusRequests, time.Second)))(cmd, args)
		},
	}
}

// fetchStatus requests the metadata, the quorum state and the fenced brokers, and returns the status that cluster
// status prints. It omits what the brokers do not report, such as the quorum of Kafka with ZooKeeper.
// It waits up to election for a leader of the metadata.
func fetchStatus(ctx context.Context, client *kgo.Client, election time.Duration) (ClusterStatus, error) {
	meta, err := kadm.NewClient(client).Metadata(ctx)
	if err != nil {
		return ClusterStatus{}, err
	}
	inSync := brokersInSync(meta) // before confirmPartitions removes the silent ones
	silent := confirmPartitions(ctx, client, meta)
	status, err := statusOf(meta)
	if err != nil {
		return status, err
	}
	status.Silent = silent
	status.addMajorities(ctx, client, meta, inSync)
	quorum, unknown := status.awaitQuorum(ctx, client, election)
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers, req.EndpointType = true, 1
	if resp, err := req.RequestWith(ctx, client); err == nil && resp.ErrorCode == 0 {
		status.addFenced(resp.Brokers)
	} else if ctx.Err() != nil {
		return status, ctx.Err()
	}
	if at := slices.IndexFunc(meta.Brokers, func(b kadm.BrokerDetail) bool { return !slices.Contains(silent, b.NodeID) }); at >= 0 {
		id := meta.Brokers[at].NodeID
		status.noteShortTopics(meta.Topics, func() (map[string]int, error) { return readFactors(ctx, client, id) })
	}
	if unknown != nil {
		status.Quorum = unknown.Error()
		if isWithoutLeader(unknown) {
			status.NoMajority = "no broker reaches a leader of it; start or reconnect the other brokers"
		} else if errors.As(unknown, new(*kerr.Error)) && !errors.Is(unknown, kerr.UnsupportedVersion) {
			status.refused = fmt.Errorf("describe the quorum: %w", unknown)
		}
		return status, nil
	}
	status.addQuorum(quorum)
	status.checkVoters(quorum)
	return status, nil
}

// silentState is the STATE of a broker that is not fenced, but did not respond to this command.
const silentState = "no response"

// printStatus prints s. access has the flags with which Kafka's tools log in.
func printStatus(a *cli.App, s ClusterStatus, access []string) error {
	var rows [][]string
	for _, b := range s.Brokers {
		role, state, lag := b.Quorum, "", fmt.Sprint(b.Lag)
		if b.Controller {
			role = "controller"
		}
		if b.Fenced {
			state = "fenced"
		} else if slices.Contains(s.Silent, b.ID) {
			state = silentState
		}
		if b.Quorum == "" || b.Lag < 0 || state == silentState {
			lag = "?"
		}
		rows = append(rows, cli.Cells(b.ID, b.Address, b.Leaders, b.Replicas, role, lag, state))
	}
	if err := a.Print(s, []string{"BROKER", "ADDRESS", "LEADS", "REPLICAS", "ROLE", "LAG", "STATE"}, rows); err != nil || a.Format == "json" {
		return err
	}
	access = append([]string{"--bootstrap-server", strings.Join(a.Client.Brokers, ",")}, access...)
	_, err := fmt.Fprintf(a.Out, "\ncluster %s, %d partitions\nwithout leader: %s\nunder-replicated: %s\n%s%s",
		s.ClusterID, s.Partitions, someOf(s.Leaderless), someOf(s.UnderReplicated), s.majorityLines(), s.shortTopicLines(a.Args, access))
	if err == nil && len(s.Silent) > 0 {
		_, err = fmt.Fprintf(a.Out, "brokers %v did not respond or returned an error, so their partitions count as under-replicated\n", s.Silent)
	}
	if err == nil && s.Quorum != "" {
		_, err = fmt.Fprintf(a.Out, "the quorum is unknown: %s\n", s.Quorum)
	}
	return err
}

// someOf formats a list of names as their count and the first ten names, or as "none".
func someOf(names []string) string {
	const shown = 10
	n := len(names)
	if n == 0 {
		return "none"
	}
	return fmt.Sprintf("%d (%s)", n, phrase.AndMore(strings.Join(names[:min(n, shown)], " "), n-shown))
}

package check

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/conformance/verify"
	"github.com/oncelog/oncelog/internal/checkers"
)

// A need is the oldest version of an API with which some workloads can be judged. A client silently drops the fields
// that an older version lacks, and a check that relies on them would then fail a sound broker.
type need struct {
	key       kmsg.Key
	version   int16
	workloads []string
}

var (
	everyWorkload    = append(verify.Workloads(), verify.Upgrade, verify.Share)
	withTransactions = []string{verify.Append, verify.Bank, verify.ETL, verify.Fence, verify.Abort, verify.Share}
	withTxnOffsets   = []string{verify.Append, verify.ETL, verify.Share}
)

// needs lists what the workloads need of every broker.
var needs = []need{
	{kmsg.CreateTopics, 0, everyWorkload},
	{kmsg.Produce, 3, everyWorkload},     // producer ids
	{kmsg.ListOffsets, 1, everyWorkload}, // one offset for each partition
	{kmsg.EndTxn, 0, withTransactions},
	{kmsg.Fetch, 4, withTransactions},       // isolation_level
	{kmsg.ListOffsets, 2, withTransactions}, // isolation_level
	{kmsg.TxnOffsetCommit, 0, withTxnOffsets},
	{kmsg.TxnOffsetCommit, 3, []string{verify.ETL}}, // generation_id, which fences a former member (KIP-447)
	{kmsg.JoinGroup, 0, []string{verify.ETL, verify.Churn, verify.Upgrade}},
	{kmsg.OffsetCommit, 1, []string{verify.Churn, verify.Upgrade}}, // generation_id
	{kmsg.OffsetFetch, 1, []string{verify.Churn, verify.Upgrade}},  // v0 reads from ZooKeeper
	{kmsg.OffsetFetch, 7, withTxnOffsets},                          // require_stable (KIP-447)
	{kmsg.ConsumerGroupHeartbeat, 1, []string{verify.Upgrade}},     // otherwise franz-go keeps the classic protocol
	{kmsg.ShareFetch, 1, []string{verify.Share}},
}

// needsOfTV2 lists what the workloads also need if transaction.version is 2, because franz-go then uses KIP-890 whatever
// the versions are. A proxy can pass on that feature without them.
var needsOfTV2 = []need{
	{kmsg.Produce, 12, withTransactions},
	{kmsg.EndTxn, 5, withTransactions},
	{kmsg.TxnOffsetCommit, 5, withTxnOffsets},
}

// checkSupport sets f.offered, and returns a cli.ExitIncomplete error if the brokers lack an API or a version that the
// workloads need. If they only lack an API that deletes what the run creates, it sets f.keep. level is the brokers'
// transaction.version.
func (f *runFlags) checkSupport(ctx context.Context, level int16, logf func(string, ...any)) error {
	resp, err := apiVersions(ctx, f.brokers)
	if err != nil {
		return err
	}
	f.offered = kversion.FromApiVersionsResponse(resp)
	offers := func(key kmsg.Key) bool { return f.offered.HasKey(key.Int16()) }
	if !offers(kmsg.InitProducerID) { // franz-go would silently write without idempotence, and each retry would be a duplicate
		return cli.Failed(cli.ExitIncomplete, "not judged: the broker does not offer InitProducerId, so it does not promise "+
			"to store a repeated request only once; every workload needs idempotent producers")
	}
	if err := checkWorkloadSupport(f.workloads, f.offered, level); err != nil {
		return err
	}
	switch {
	case f.keep:
	case !offers(kmsg.DeleteTopics):
		f.keep = true
		logf("the broker does not offer DeleteTopics, so the topics and groups of the run are kept")
	case !offers(kmsg.DeleteGroups) && slices.ContainsFunc(f.workloads, usesGroup):
		f.keep = true
		logf("the broker does not offer DeleteGroups, so the topics and groups of the run are kept")
	}
	return nil
}

// oldSettle is the default of --settle for a broker with the versions of Kafka before 2.5, which looks for timed-out
// transactions only once a minute.
const oldSettle = 65 * time.Second

// adaptSettle sets f.settle to oldSettle for such a broker, unless --settle was given. Kafka 2.5 added InitProducerId v3.
func (f *runFlags) adaptSettle(logf func(string, ...any)) {
	kafka25 := need{kmsg.InitProducerID, 3, withTransactions}
	if !f.settleGiven && kafka25.lackingIn(f.offered) != "" && slices.ContainsFunc(f.workloads, kafka25.isOf) {
		f.settle = oldSettle
		logf("the broker has the versions of Kafka before 2.5, so a transaction may stay open %v after its timeout (--settle)", f.settle)
	}
}

// checkUnused returns an error if another run with the same seed has left its topics. This run would
// take their records for anomalies, and then delete them.
func (f *runFlags) checkUnused(ctx context.Context) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(f.brokers...), kgo.ClientID(checkers.Verify), kgo.RetryTimeout(dialTime))
	if err != nil {
		return err
	}
	defer client.Close()
	topics, err := kadm.NewClient(client).ListTopics(ctx)
	if err != nil {
		return fmt.Errorf("list the topics: %w", err)
	}
	left := slices.DeleteFunc(topics.Names(), func(name string) bool { return !strings.HasPrefix(name, f.name()+"-") })
	if len(left) > 0 {
		return cli.Usage("the broker has the topics of another run with this seed; choose another --seed, or delete %s",
			strings.Join(left, " "))
	}
	return nil
}

func usesGroup(workload string) bool {
	return !slices.Contains([]string{verify.Idem, verify.Bank, verify.Fence, verify.Abort}, workload)
}

// checkWorkloadSupport returns an error if a chosen workload needs an API or a version that is not offered. The error
// names them, and the workloads that can run without them.
func checkWorkloadSupport(chosen []string, offered *kversion.Versions, level int16) error {
	all := needs
	if level >= 2 {
		all = slices.Concat(needs, needsOfTV2)
	}
	possible := verify.Workloads()
	var missing []string
	for _, n := range all {
		lacking := n.lackingIn(offered)
		if lacking == "" {
			continue
		}
		possible = slices.DeleteFunc(possible, n.isOf)
		if slices.ContainsFunc(chosen, n.isOf) && !slices.Contains(missing, lacking) {
			missing = append(missing, lacking)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	advice := "no workload can run"
	if len(possible) > 0 {
		advice = "try --workload " + strings.Join(possible, ",")
	}
	list := strings.Replace(strings.Join(missing, " and "), " and ", ", ", max(0, len(missing)-2)) // a, b and c
	return cli.Failed(cli.ExitIncomplete, "not judged: the workloads need %s, which the broker does not offer; %s", list, advice)
}

func (n need) isOf(workload string) bool { return slices.Contains(n.workloads, workload) }

// lackingIn returns the name of the API if it is not offered, with the needed version if only older ones are, or "".
func (n need) lackingIn(offered *kversion.Versions) string {
	switch newest, ok := offered.LookupMaxKeyVersion(n.key.Int16()); {
	case !ok:
		return n.key.Name()
	case newest < n.version:
		return fmt.Sprintf("%s v%d", n.key.Name(), n.version)
	}
	return ""
}

// apiVersions returns the APIs and features that one of the brokers offers.
func apiVersions(ctx context.Context, brokers []string) (*kmsg.ApiVersionsResponse, error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ClientID(checkers.Verify), kgo.RetryTimeout(dialTime))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	request := kmsg.NewPtrApiVersionsRequest()
	request.ClientSoftwareName, request.ClientSoftwareVersion = "oncelog", "verify"
	resp, err := request.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, fmt.Errorf("ask for the features of %s: %w", strings.Join(brokers, ","), err)
	}
	return resp, nil
}

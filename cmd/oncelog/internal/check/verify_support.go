package check

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/conformance/verify"
	"github.com/oncelog/oncelog/internal/checkers"
)

// neededBy lists the APIs of transactions and groups that a broker may lack, with the workloads that need each.
var neededBy = []struct {
	key       kmsg.Key
	workloads []string
}{
	{kmsg.EndTxn, []string{verify.Append, verify.Bank, verify.ETL, verify.Fence, verify.Abort, verify.Share}},
	{kmsg.TxnOffsetCommit, []string{verify.Append, verify.ETL, verify.Share}},
	{kmsg.JoinGroup, []string{verify.ETL, verify.Churn, verify.Upgrade}},
}

// checkSupport returns a cli.ExitIncomplete error if the brokers lack an API that the workloads need. If they only lack
// one that deletes what the run creates, it sets f.keep.
func (f *runFlags) checkSupport(ctx context.Context, logf func(string, ...any)) error {
	resp, err := apiVersions(ctx, f.brokers)
	if err != nil {
		return err
	}
	offers := func(key kmsg.Key) bool {
		return slices.ContainsFunc(resp.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == key.Int16() })
	}
	if !offers(kmsg.InitProducerID) { // franz-go would silently write without idempotence, and each retry would be a duplicate
		return cli.Failed(cli.ExitIncomplete, "not judged: the broker does not offer InitProducerId, so it does not promise "+
			"to store a repeated request only once; every workload needs idempotent producers")
	}
	if err := checkWorkloadSupport(f.workloads, offers); err != nil {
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

// checkWorkloadSupport returns an error if a chosen workload needs an API that is not offered. The error names these
// APIs, and the workloads that can run without them.
func checkWorkloadSupport(chosen []string, offers func(kmsg.Key) bool) error {
	var missing, impossible []string
	isImpossible := func(workload string) bool { return slices.Contains(impossible, workload) }
	for _, need := range neededBy {
		if offers(need.key) {
			continue
		}
		impossible = append(impossible, need.workloads...)
		if slices.ContainsFunc(chosen, func(workload string) bool { return slices.Contains(need.workloads, workload) }) {
			missing = append(missing, need.key.Name())
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return cli.Failed(cli.ExitIncomplete, "not judged: the workloads need %s, which the broker does not offer; try --workload %s",
		strings.Join(missing, " and "), strings.Join(slices.DeleteFunc(verify.Workloads(), isImpossible), ","))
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

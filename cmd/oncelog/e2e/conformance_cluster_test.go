package e2e

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/conformance"
	"github.com/oncelog/oncelog/internal/testing/sweep"
)

// runClusterSuite runs the conformance rules that match filter against three brokers in virtual time, and returns the results.
func runClusterSuite(t *testing.T, options brokertest.Options, filter ...string) (results []conformance.Result) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		options.Logger = slog.New(slog.DiscardHandler)
		c := brokertest.StartCluster(t, 3, options)
		config := conformance.Config{Brokers: c.Addresses(), Dial: c.Network.Dial, Filter: filter, Parallel: 8, Strict: true}
		report, err := conformance.Run(t.Context(), config)
		if err != nil {
			t.Fatal(err)
		}
		results = report.Results
	})
	return results
}

// TestConformanceOfACluster checks that three brokers in racks pass the conformance rules that need several brokers,
// and those about dead letters. tools/kafka/cluster.sh starts Apache Kafka in the same way.
func TestConformanceOfACluster(t *testing.T) {
	t.Parallel()
	filter := []string{"deadletter", "share/added"}
	filter = append(filter, sweep.Slice(0, []string{"leader/sequence/1", "leader"})...)
	for _, c := range conformance.Cases() {
		needsCluster := slices.ContainsFunc(c.Needs, func(n conformance.Need) bool { return n.Brokers > 1 })
		if needsCluster && !strings.HasPrefix(c.ID, "leader/") {
			filter = append(filter, c.ID)
		}
	}
	for _, result := range runClusterSuite(t, brokertest.Options{Racks: []string{"a", "b", "c"}}, filter...) {
		if result.Verdict != conformance.Pass {
			t.Errorf("%s", result.Text(nil))
		}
	}
}

// A conformance rule whose requirements the brokers do not meet (racks, a replica selector, a feature level) is skipped
// with the reason, and does not pass.
func TestConformanceSkipsWhatAClusterLacks(t *testing.T) {
	t.Parallel()
	noSelector := map[string]string{"replica.selector.class": "org.apache.kafka.common.replica.ReplicaSelector$LeaderSelector"}
	for _, tt := range []struct {
		options        brokertest.Options
		filter, reason string
	}{
		{brokertest.Options{}, "follower/choice", "needs brokers in 3 racks, has 0"},
		{brokertest.Options{Racks: []string{"a", "b", "a"}}, "follower/choice", "needs brokers in 3 racks, has 2"},
		{brokertest.Options{Racks: []string{"a", "b", "c"}, Properties: noSelector}, "follower/choice", "needs replica.selector.class="},
		{brokertest.Options{Features: map[string]int16{"share.version": 1}}, "deadletter", "needs share.version=2, has 1"},
	} {
		for _, result := range runClusterSuite(t, tt.options, tt.filter) {
			if result.Verdict != conformance.Skip || !strings.HasPrefix(result.Reason, tt.reason) {
				t.Errorf("%s is %s (%s), want it skipped: %s", result.ID, result.Verdict, result.Reason, tt.reason)
			}
		}
	}
}

package conformance_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/conformance"
)

// This example checks a broker of package brokertest. To check your own broker, put its address into Brokers.
func ExampleRun() {
	ctx := context.Background()
	server, err := brokertest.Open(ctx, brokertest.Options{TCP: true})
	if err != nil {
		panic(err)
	}
	defer server.Stop()
	report, err := conformance.Run(ctx, conformance.Config{Brokers: []string{server.Address()}, Filter: []string{"idempotence/wrap"}})
	if err != nil {
		panic(err)
	}
	for _, result := range report.Results {
		fmt.Println(result.ID, result.Verdict)
	}
	// Output:
	// idempotence/wrap/1 PASS
	// idempotence/wrap/2 PASS
}

// TestConformance is the test that docs/guides/check-a-broker.md shows.
func TestConformance(t *testing.T) {
	address := brokertest.Start(t, brokertest.Options{TCP: true}).Address() // or that of your broker
	config := conformance.Config{Brokers: []string{address}, Filter: []string{"idempotence/wrap"}, Progress: t.Output()}
	report, err := conformance.Run(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	if !report.OK() {
		t.Error(report.Summary(), report.Gap())
	}
}

func ExampleSelect() {
	cases, err := conformance.Select(conformance.Cases(), []string{"idempotence/wrap", "txn/empty/1"})
	if err != nil {
		fmt.Println(err)
		return
	}
	for _, c := range cases {
		fmt.Println(c.ID, c.Level, c.Title)
	}
	// Output:
	// idempotence/wrap/1 MUST sequences wrap from 2147483647 to 0
	// idempotence/wrap/2 MUST sequences can wrap from 2147483647 to 0 within one batch
	// txn/empty/1 MUST EndTxn v5 commit of an empty transaction returns INVALID_TXN_STATE
}

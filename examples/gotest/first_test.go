package gotest

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/broker/brokertest"
)

func TestBillsEachOrder(t *testing.T) {
	server := brokertest.Start(t, brokertest.Options{})
	if err := server.ResetTo(t.Context(), "../testing/shop.jsonl"); err != nil {
		t.Fatal(err)
	}
	defer startBilling(t, server)()
	if err := server.WaitUntilIdle(t.Context()); err != nil {
		t.Fatal(err)
	}
	receipts, err := server.Records(t.Context(), "receipts", 0) // all of them
	var got []string
	for _, receipt := range receipts {
		got = append(got, string(receipt.Value))
	}
	if want := []string{"paid order 1", "paid order 2"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("receipts %q, %v; want %q", got, err, want)
	}
}

func TestBillsEachOrderOnce(t *testing.T) {
	server := brokertest.Start(t, brokertest.Options{})
	if err := server.ResetTo(t.Context(), "../testing/shop.jsonl"); err != nil {
		t.Fatal(err)
	}
	server.Fault(t, "lose-response api=Produce topic=receipts")
	defer startBilling(t, server)()
	if err := server.WaitUntilIdle(t.Context()); err != nil {
		t.Fatal(err)
	}
	receipts, err := server.Records(t.Context(), "receipts", 0) // all of them
	var got []string
	for _, receipt := range receipts {
		got = append(got, string(receipt.Value))
	}
	if want := []string{"paid order 1", "paid order 2"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("receipts %q, %v; want %q", got, err, want)
	}
}

// docs/guides/testing.md shows the current source of TestBillsEachOrder and the content of shop.jsonl.
// docs/guides/faults.md shows the line that TestBillsEachOrderOnce adds.
func TestPageShowsTheFirstTest(t *testing.T) {
	page, err := os.ReadFile("../../docs/guides/testing.md")
	if err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile("../testing/shop.jsonl")
	if err != nil || !strings.Contains(string(page), "```json\n"+string(data)+"```\n") {
		t.Errorf("docs/guides/testing.md does not show examples/testing/shop.jsonl, %v", err)
	}
	source, err := os.ReadFile("first_test.go")
	if err != nil {
		t.Fatal(err)
	}
	_, after, _ := strings.Cut(string(source), "func TestBillsEachOrder")
	body, _, _ := strings.Cut(after, "\n}\n")
	if !strings.Contains(string(page), "```go\nfunc TestBillsEachOrder"+body+"\n}\n```\n") {
		t.Error("docs/guides/testing.md shows another version of TestBillsEachOrder; copy it from first_test.go")
	}
	page, err = os.ReadFile("../../docs/guides/faults.md")
	if err != nil {
		t.Fatal(err)
	}
	const fault = "server.Fault(t, \"lose-response api=Produce topic=receipts\")\n"
	withFault := "func TestBillsEachOrderOnce" + strings.Replace(body, "defer ", fault+"\tdefer ", 1)
	if !strings.Contains(string(page), "```go\n"+fault+"```\n") || !strings.Contains(string(source), withFault) {
		t.Error("docs/guides/faults.md does not show how TestBillsEachOrderOnce differs from TestBillsEachOrder")
	}
}

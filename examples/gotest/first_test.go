package gotest

import (
	"os"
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
	receipts, err := server.Records(t.Context(), "receipts", 2)
	if err != nil || string(receipts[0].Value) != "paid order 1" {
		t.Errorf("receipts %v, %v; want one for each order", receipts, err)
	}
}

// docs/testing.md shows the current source of TestBillsEachOrder and the content of shop.jsonl.
func TestPageShowsTheFirstTest(t *testing.T) {
	page, err := os.ReadFile("../../docs/testing.md")
	if err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile("../testing/shop.jsonl")
	if err != nil || !strings.Contains(string(page), "```json\n"+string(data)+"```\n") {
		t.Errorf("docs/testing.md does not show examples/testing/shop.jsonl, %v", err)
	}
	source, err := os.ReadFile("first_test.go")
	if err != nil {
		t.Fatal(err)
	}
	_, after, _ := strings.Cut(string(source), "func TestBillsEachOrder")
	body, _, _ := strings.Cut(after, "\n}\n")
	if !strings.Contains(string(page), "```go\nfunc TestBillsEachOrder"+body+"\n}\n```\n") {
		t.Error("docs/testing.md shows another version of TestBillsEachOrder; copy it from first_test.go")
	}
}

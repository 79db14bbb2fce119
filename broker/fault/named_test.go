package fault

import (
	"fmt"
	"strings"
	"testing"
)

func TestWhichRulesATestMayUse(t *testing.T) {
	const api, topic, txid = "needs api=", "needs topic=, txid= or pid=", "needs txid= or pid="
	for line, want := range map[string]string{
		"lose-response":                        api,
		"lose-response topic=orders":           api,
		"hold group=billing":                   api,
		"drop chance=0.5 times=2":              api,
		"lose-response api=Produce":            topic,
		"drop api=Produce client=shop":         topic,
		"drop api=Produce per=client":          topic,
		"drop api=Produce topic=* txid=**":     topic,
		"drop api=Fetch,Produce partition=0":   topic,
		"expire api=Produce":                   topic,
		"drop api=EndTxn":                      txid,
		"drop api=EndTxn txid=*":               txid,
		"drop api=Produce,EndTxn topic=orders": txid,
		"bump-epoch api=EndTxn":                txid,
		"hold-markers api=EndTxn":              txid,
		"drop api=Metadata,Produce topic=a":    "needs times=all",

		"drop api=Produce topic=orders":      "",
		"drop api=Produce topic=orders.*":    "",
		"drop api=Produce pid=0":             "",
		"drop api=Produce,EndTxn txid=pay-*": "",
		"drop api=OffsetCommit":              "",
		"drop times=all":                     "",
		"drop api=Produce chance=0.5":        "",
		"unknown-id":                         "",
		"expire txid=pay":                    "",
		"kill api=EndTxn":                    "",
		"hold-markers":                       "",
	} {
		rule, err := Parse(line)
		if err != nil {
			t.Fatal(err)
		}
		if err := rule.CheckForTest(); (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", line, err, want)
		}
	}
}

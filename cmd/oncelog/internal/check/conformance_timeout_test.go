package check

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/conformance"
)

// delaysTimeouts returns a bug that aborts a transaction with a short timeout so many milliseconds later.
func delaysTimeouts(delay int32) plantedBug {
	return requestBug(func(req *kmsg.InitProducerIDRequest) {
		if req.TransactionTimeoutMillis <= 10_000 {
			req.TransactionTimeoutMillis += delay
		}
	})
}

// beforeKafka25 offers no InitProducerId v3.
var beforeKafka25 = responseBug(func(resp *kmsg.ApiVersionsResponse) {
	for i, api := range resp.ApiKeys {
		if api.ApiKey == kmsg.InitProducerID.Int16() {
			resp.ApiKeys[i].MaxVersion = 2
		}
	}
})

// Kafka before 2.5 looks for timed-out transactions only once a minute.
func TestOnlyAnOldBrokerMayAbortAMinuteLate(t *testing.T) {
	for _, id := range []string{"txn/timeout/1", "txn/timeout/2", "txn/timeout/3", "crash/timeout/1", "sequence/seed/201"} {
		t.Run(id, func(t *testing.T) {
			var d disruptedRun
			if strings.HasPrefix(id, "crash/") {
				d.restart = crashing()
			}
			d.always = delaysTimeouts(60_000).and(beforeKafka25)
			d.want(t, conformance.Pass, id)
			for _, d.always = range []plantedBug{delaysTimeouts(60_000), delaysTimeouts(300_000).and(beforeKafka25)} {
				report, err := d.run(t, id)
				if err != nil || report.Count(conformance.Fail) != 1 {
					t.Errorf("%v; %s", err, report.Summary())
				}
			}
		})
	}
}

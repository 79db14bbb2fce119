package plan

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

const (
	fetches   = " Fetch ShareFetch "
	commits   = " OffsetCommit ShareAcknowledge EndTxn "
	addToTxn  = " AddPartitionsToTxn AddOffsetsToTxn "
	insideTxn = addToTxn + " TxnOffsetCommit "
	startup   = " InitProducerID JoinGroup "
	services  = " Request Call "
	broker    = fetches + commits + insideTxn + startup + " Produce "
	rest      = "rest" // each API at which the kind is not tried; only for a kind that by its definition has one place

	endings    = "kill-before kill-answered kill-expired kill-overtaken kill-unconfirmed kill-amid-input stop txn-input-stop "
	rejections = "reject reject-long reject-killed reject-stopped "
	takeovers  = "rebalance rebalance-amid-input zombie "
)

// gaps has the reason why each of the acts is not tried at each of the APIs.
var gaps = []struct{ acts, apis, why string }{
	{"kill-accepted", rest, "only a POST is accepted"},
	{"kill-uncommitted kill-new-group", rest, "they concern offsets that are not yet committed, and begin with the first Fetch"},
	{"restart", rest, "no request is under way; the fetch only shows that the input has arrived"},
	{"restart-quiet reject-backlog reject-overtaken rebalance-at-write timed-out", rest, "closingFailures chooses the step with which they begin"},
	{"rebalance-past-write", rest, "it takes its step from the rebalance at a write"},
	{"expire-locks", rest, "an expired lock shows only in the acknowledgement"},
	{"txn-input", rest, "nothing fails; the fetch only shows that the input has arrived"},
	{"down down-long down-killed down-stopped unavailable throttled", broker + "Post",
		"they are outages of a service; the broker has the reject kinds"},
	{"unavailable throttled", "Request", "they are statuses of HTTP; a database has service-error"},
	{"service-error", rest, "it is aimed at a database's writes, whichever requests carry them"},
	{"zombie-long", rest, "it takes its steps from zombie"},
	{rejections + "move kill-broker", services + "Post", "they are failures of a broker; a service has the down kinds"},
	{rejections, fetches + commits + insideTxn + startup, "the error is about records; commits get lasting errors from zombie"},
	{endings + "kill-applied", insideTxn, "the transaction is as open as at its Produce or before its EndTxn"},
	{endings + takeovers, startup, "the instance has no records yet"},
	{"kill-before kill-applied kill-expired kill-amid-input", fetches, "records that were not received are unchanged"},
	{"kill-overtaken kill-unconfirmed", fetches + commits, "they test what is committed while a write hangs, and these write no result"},
	{"kill-unconfirmed", services, "it tests a mark that precedes the broker's acknowledgement; kill-before covers the mark itself"},
	{"kill-answered", services, "kill-applied at this step and kill-before at the next one enclose that moment"},
	{"kill-expired", services + "ShareAcknowledge EndTxn", "it differs from kill-applied only in how the member leaves its consumer group"},
	{"txn-input-stop", "EndTxn", "it is tried once, and the transaction's Produce or Fetch comes earlier"},
	{endings + "kill-applied lose-request", "Post", "oncelog posts again, as after lose-response; the work on a POST has its own steps"},
	{takeovers, "Post", "only one instance can have the port"},
	{"lose-request lose-response move kill-broker", fetches, "a fetch changes no result, and its client repeats it unseen"},
	{"lose-request kill-broker", insideTxn + startup, "the client retries as after lose-response, which is tried there"},
	{"move", "JoinGroup", "the client looks for the coordinator as after lose-response, and has no records yet"},
	{"rebalance", fetches + services + insideTxn + "ShareAcknowledge", "rebalance-amid-input moves the partitions amid the work"},
	{"rebalance-amid-input", services + insideTxn + "Produce OffsetCommit ShareAcknowledge", "the step only starts it; input keeps coming"},
	{"zombie", fetches + addToTxn, "the instance is paused at the write or commit that follows"},
}

func TestEachEmptyCellHasAReason(t *testing.T) {
	apis := append(slices.Clone(DecisiveAPIs), story.APIRequest)
	reasons := map[string]string{}
	for _, gap := range gaps {
		for act := range strings.FieldsSeq(gap.acts) {
			k, err := KindOf(Act(act))
			if err != nil {
				t.Fatal(err)
			}
			for api := range strings.FieldsSeq(gap.apis) {
				if _, tried := k.priorities[api]; tried || api != rest && !slices.Contains(apis, api) {
					t.Errorf("%s at %s is no empty cell, but has the reason %q", act, api, gap.why)
				}
				reasons[act+api] = gap.why
			}
		}
	}
	for _, k := range kinds {
		for _, api := range apis {
			if _, tried := k.priorities[api]; !tried && reasons[string(k.act)+api]+reasons[string(k.act)+rest] == "" {
				t.Errorf("%s is not tried at %s, and gaps has no reason", k.act, api)
			}
		}
	}
}

func TestTheManualListsEachKind(t *testing.T) {
	page, err := os.ReadFile("../../../../../docs/reference/try.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(page), "\n## What fails\n")
	for _, k := range kinds {
		if !strings.Contains(table, "`"+string(k.act)+"`") {
			t.Errorf("the section What fails lacks %s", k.act)
		}
	}
}

func TestEachEndpointGetsEachKindOfFailure(t *testing.T) {
	l := &Learned{Stays: true, Steps: []story.Step{{API: "OffsetCommit", Topic: "orders", Nth: 1}}}
	for i := range MaxTargets + 1 {
		l.Steps = append(l.Steps, story.Step{API: story.APICall, Service: "API", Word: "POST", Target: fmt.Sprint("/", i), Nth: 1})
	}
	chosen := Choose(l, &config.Settings{Inputs: []string{"orders"}, Runs: 1000})
	for i, step := range l.Steps[1:] {
		for _, k := range kindsAt(story.APICall) {
			if f := (Failure{Act: k.act, Step: step}); !k.Transactional && slices.Contains(chosen, f) != (i < MaxTargets) {
				t.Errorf("%s is tried: %t", f, i >= MaxTargets)
			}
		}
	}
}

func TestTwoRunsHaveInputFromTransactions(t *testing.T) {
	l := &Learned{Stays: true}
	for _, api := range []string{"Fetch", "Produce", "OffsetCommit"} {
		l.Steps = append(l.Steps, story.Step{API: api, Topic: "orders", Nth: 9})
	}
	for _, c := range []struct {
		runs, want int
		counts     bool
	}{{0, 2, false}, {0, 2, true}, {1000, 2, false}, {2, 2, true}, {2, 0, false}} {
		chosen := Choose(l, &config.Settings{Inputs: []string{"orders"}, Runs: c.runs, TransactionalInput: c.counts})
		if got := slices.DeleteFunc(chosen, func(f Failure) bool { return !f.Kind().Transactional }); len(got) != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}

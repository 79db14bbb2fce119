package plan

import (
	"slices"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// These rules let one write or each write fail, with an error that reaches the program.
const (
	reject    = "error code=" + fault.Rejection
	rejectAll = reject + " times=all"
)

// kinds lists all failures. gaps_test.go has the reason for each API that a row lacks.
//
// To add one, add a row with a comment on what it tests, and with its Needs. A rule that delays something must
// delay the request (at=request), not its response, and by less than retryTime: while a response is late, the program
// looks idle, and the run would end.
//
// A rule that holds or hangs a request also stops all later requests of that connection, and some clients have only one. If a
// failure relies on such requests, a judge.Situations must state that they came.
//
// A failure that is only a rule needs no other code. The verdict, the causes, the timeline and the page are derived from the
// requests of a run, and support all rules that drop, duplicate or hold a request, lose its response, or respond with
// an error.
var kinds = []Kind{
	{ // Work is done twice, or lost, if it is not committed together with its offset.
		act:        KillBefore,
		what:       "killed before %s reached the broker",
		Needs:      needs(judge.NeedsEndAtHit),
		rule:       "drop then=hang",
		priorities: map[string]int{"OffsetCommit": 0, "ShareAcknowledge": 0, "EndTxn": 0, "Produce": 5, story.APIRequest: 2, story.APICall: 2},
		outside:    "killed before %s reached the service",
		applies:    Restartable,
	},
	{ // The same, when the broker has applied the request and the program does not know it.
		act:   KillApplied,
		what:  "killed before it got the response to %s",
		Needs: needs(judge.NeedsApplied, judge.NeedsEndAtHit),
		rule:  "lose-response then=hang",
		priorities: map[string]int{
			"OffsetCommit": 1, "ShareAcknowledge": 1, "EndTxn": 1, "Produce": 0, "InitProducerID": 3, "JoinGroup": 6, story.APIRequest: 0,
			story.APICall: 0,
		},
		outside: "killed after %s was applied, before it got the response",
		applies: Restartable,
	},
	{ // Work that the program does between two requests may be lost or repeated.
		act:        KillAnswered,
		what:       "killed after the response to %s",
		Needs:      needs(judge.NeedsKillWithInput),
		Rank:       3,
		priorities: map[string]int{"OffsetCommit": 6, "ShareAcknowledge": 6, "EndTxn": 6, "Produce": 10, "Fetch": 0, "ShareFetch": 0},
		applies: func(_ *story.Step, l *Learned, s *config.Settings) bool { // the brokers' state changes only with requests
			return Restartable(nil, l, s) && len(s.Effects) > 0
		},
	},
	{ // A record is stored before the program accepts it.
		act:        "kill-accepted",
		what:       "killed right after it had accepted %s",
		Needs:      needs(judge.NeedsKillWithInput),
		priorities: map[string]int{story.APIPost: 0},
	},
	{ // A kill before the commit, for a program whose commit timer fires later than its baseline run ends.
		act:        "kill-uncommitted",
		what:       "killed after its work on %s, before it had committed",
		Needs:      needs(judge.NeedsKillAtWork),
		priorities: map[string]int{"Fetch": -1},
		applies: func(step *story.Step, l *Learned, s *config.Settings) bool {
			commits := func(s story.Step) bool { return s.API == "OffsetCommit" || s.API == "TxnOffsetCommit" }
			return StaysInGroup(step, l, s) && !slices.ContainsFunc(l.Steps, commits)
		},
	},
	{ // A group that has no offsets yet starts at the beginning. If it does not, all other runs begin with offsets.
		act:        KillNewGroup,
		what:       "killed after %s, before its new group had committed, while more input arrived",
		Needs:      needs(judge.NeedsKillAtWork),
		priorities: map[string]int{"Fetch": -2},
		slow:       true,
		Arriving:   true,
		applies:    func(_ *story.Step, l *Learned, _ *config.Settings) bool { return l.StartsAtEnd },
	},
	{ // The next instance continues where this one was, although the member never left its group.
		act:        "kill-expired",
		what:       "killed before it got the response to %s, and restarted after its session had timed out",
		Needs:      needs(judge.NeedsApplied, judge.NeedsEndAtHit),
		rule:       "lose-response then=hang",
		priorities: map[string]int{"OffsetCommit": 8, "Produce": 12},
		slow:       true,
		applies:    reads,
	},
	{ // A record is redelivered, perhaps to another instance, when its lock has expired.
		act:        "expire-locks",
		what:       "the locks of the records had expired when %s reached the broker",
		Needs:      needs(judge.NeedsExpiredLocks),
		Rank:       1,
		rule:       "hold",
		priorities: map[string]int{"ShareAcknowledge": 2},
	},
	{ // No offset is committed while the work on its record is under way. Only a write on another connection can overtake it.
		act:        KillOvertaken,
		what:       "killed while %s was under way, after a later commit",
		Needs:      needs(judge.NeedsEndAtHit),
		rule:       "drop then=hang",
		priorities: map[string]int{"Produce": -1, story.APIRequest: 1, story.APICall: 1},
		slow:       true,
		everyWrite: true,
		applies: func(step *story.Step, l *Learned, s *config.Settings) bool {
			return StaysInGroup(step, l, s) && l.Kinds["EndTxn"] == 0
		},
	},
	{ // The same for a program without offsets: it marks or accepts no record that the broker has not acknowledged.
		act:        "kill-unconfirmed",
		what:       "killed while it waited for %s, which never arrived",
		Needs:      needs(judge.NeedsEndAtHit),
		rule:       "drop then=hang",
		priorities: map[string]int{"Produce": -1},
		applies: func(step *story.Step, l *Learned, s *config.Settings) bool {
			return len(s.Inputs) == 0 && Restartable(step, l, s)
		},
	},
	{ // The program checks the result of each write. An outage that is longer than the client's timeout ends in the same way.
		act:        "reject",
		what:       "the broker rejected %s with an error that clients do not retry",
		Needs:      needs(judge.NeedsError),
		Rank:       1,
		rule:       reject,
		priorities: map[string]int{"Produce": 1},
		slow:       true,
		applies:    mayBeRejected,
		Survived:   true,
	},
	{ // The program does not give a record up when its retries are used up.
		act:        "down",
		what:       "the service was down for 5 s, beginning with %s",
		Needs:      needs(judge.NeedsHit),
		Rank:       1,
		rule:       "drop then=hang",
		priorities: map[string]int{story.APIRequest: 1, story.APICall: 3},
		slow:       true,
		Survived:   true,
	},
	{ // The same for a program that retries for longer, or tries again from a retry topic.
		act:         "down-long",
		what:        "the service was down for as long as the program retried, beginning with %s",
		Needs:       needs(judge.NeedsHit),
		Rank:        2,
		rule:        "drop then=hang",
		priorities:  map[string]int{story.APIRequest: 9, story.APICall: 9},
		slow:        true,
		Survived:    true,
		Long:        true,
		StartsEarly: true,
	},
	{ // The same at the broker.
		act:         "reject-long",
		what:        "the broker rejected each write for as long as the program retried, beginning with %s",
		Needs:       needs(judge.NeedsError),
		Rank:        2,
		rule:        rejectAll,
		priorities:  map[string]int{"Produce": 12},
		slow:        true,
		Survived:    true,
		Long:        true,
		StartsEarly: true,
		applies:     mayBeRejected,
	},
	{ // A record whose work has failed does not wait in memory alone.
		act:        "down-killed",
		what:       "killed while the service was down, beginning with %s",
		Needs:      needs(judge.NeedsEndAtHit),
		Rank:       3,
		rule:       "drop then=hang",
		priorities: map[string]int{story.APIRequest: 6, story.APICall: 6},
		slow:       true,
		applies:    Restartable,
	},
	{ // The same at the broker.
		act:        "reject-killed",
		what:       "killed while the broker rejected each write, beginning with %s",
		Needs:      needs(judge.NeedsError, judge.NeedsEndAtHit),
		Rank:       3,
		rule:       rejectAll,
		priorities: map[string]int{"Produce": 10},
		slow:       true,
		applies:    mayBeRejected,
	},
	{ // The program does not go on after an error of a database whose connection stays. The relay chooses the error, and
		// Learned.FirstWrites has the steps.
		act:      ServiceError,
		what:     "%s failed with an error that a retry would cure",
		Needs:    needs(judge.NeedsError),
		Rank:     1,
		rule:     "error code=UNKNOWN_SERVER_ERROR",
		Survived: true,
	},
	{ // The program checks the status of each response.
		act:        "unavailable",
		what:       "the service responded with 503 for 5 s, beginning with %s",
		Needs:      needs(judge.NeedsError),
		Rank:       1,
		rule:       "hold",
		priorities: map[string]int{story.APICall: 1},
		slow:       true,
		Survived:   true,
	},
	{ // The program does not take every 4xx status for a permanent error.
		act:        "throttled",
		what:       "the service responded with 429 (Too Many Requests) for 5 s, beginning with %s",
		Needs:      needs(judge.NeedsError),
		Rank:       3,
		rule:       "hold",
		priorities: map[string]int{story.APICall: 8},
		slow:       true,
		Survived:   true,
	},
	{ // A graceful shutdown, as for a deployment, does not cut work short.
		act:   "stop",
		what:  "asked to end (SIGTERM) while %s was under way",
		Needs: needs(judge.NeedsShutdownAtWork),
		Rank:  1,
		rule:  "hold",
		priorities: map[string]int{
			"OffsetCommit": 2, "ShareAcknowledge": 3, "Produce": 4, "EndTxn": 9, "Fetch": 5, "ShareFetch": 5, story.APIRequest: 4, story.APICall: 4,
		},
		everyWrite: true,
		Signals:    true,
		applies:    mayBeStopped,
	},
	{ // A shutdown that ends the retries does not commit their record.
		act:        "down-stopped",
		what:       "asked to end (SIGTERM) while the service was down, beginning with %s",
		Needs:      needs(judge.NeedsEndAtHit),
		Rank:       3,
		rule:       "drop then=hang",
		priorities: map[string]int{story.APIRequest: 7, story.APICall: 7},
		slow:       true,
		Signals:    true,
		applies:    mayBeStopped,
	},
	{ // The same at the broker.
		act:        "reject-stopped",
		what:       "asked to end (SIGTERM) while the broker rejected each write, beginning with %s",
		Needs:      needs(judge.NeedsError, judge.NeedsEndAtHit),
		Rank:       3,
		rule:       rejectAll,
		priorities: map[string]int{"Produce": 11},
		slow:       true,
		Signals:    true,
		applies: func(step *story.Step, l *Learned, s *config.Settings) bool {
			return mayBeRejected(step, l, s) && l.Stays
		},
	},
	{ // Deduplication works although the next instance gets the same records in other batches.
		act:        "kill-amid-input",
		what:       "killed at %s, and more input arrived before the restart",
		Needs:      needs(judge.NeedsEndAtHit),
		Rank:       2,
		rule:       "{uncommitted} then=hang",
		priorities: map[string]int{"OffsetCommit": 9, "ShareAcknowledge": 9, "EndTxn": 9, "Produce": 12, story.APIRequest: 8, story.APICall: 8},
		slow:       true,
		once:       true,
		Arriving:   true,
		applies:    reads,
	},
	{ // The next instance continues with the state that belongs to the committed offsets.
		act:        Restart,
		what:       "killed when its work was done, and then given more records for the same keys",
		Needs:      needs(judge.NeedsRestart),
		priorities: map[string]int{"Fetch": -1, "ShareFetch": -1},
		slow:       true,
		once:       true,
		applies: func(step *story.Step, l *Learned, s *config.Settings) bool {
			return l.Combines && slices.Contains(s.Inputs, step.Topic)
		},
	},
	{ // Aborted records and transaction markers have no results, and hide no other records.
		act:           TxnInput,
		what:          "the input came from committed and aborted transactions",
		Needs:         needs(judge.NeedsInput),
		Rank:          4,
		priorities:    map[string]int{"Fetch": 13, "ShareFetch": 13},
		slow:          true,
		once:          true,
		Transactional: true,
		applies:       reads,
	},
	{ // A shutdown does not commit the offsets of markers that follow unprocessed records.
		act:   TxnInputStop,
		what:  "asked to end (SIGTERM) while %s was under way, with input from transactions",
		Needs: needs(judge.NeedsShutdownAtWork),
		Rank:  5,
		rule:  "hold",
		priorities: map[string]int{
			story.APICall: 14, story.APIRequest: 14, "Produce": 15, "OffsetCommit": 16, "ShareAcknowledge": 16, "Fetch": 20, "ShareFetch": 20,
		},
		slow:          true,
		once:          true,
		Transactional: true,
		Signals:       true,
		applies:       StaysInGroup,
	},
	{ // The program resends a request that did not arrive.
		act:        "lose-request",
		what:       "%s was lost on its way to the broker",
		Needs:      needs(judge.NeedsHit),
		rule:       "drop",
		priorities: map[string]int{"OffsetCommit": 5, "ShareAcknowledge": 5, "EndTxn": 5, "Produce": 8, story.APIRequest: 1, story.APICall: 2},
		outside:    "the connection was cut before %s reached the service",
		Survived:   true,
	},
	{ // A request that the program resends is not applied twice.
		act:   "lose-response",
		what:  "the response to %s was lost",
		Needs: needs(judge.NeedsApplied),
		rule:  "lose-response",
		priorities: map[string]int{
			"OffsetCommit": 9, "ShareAcknowledge": 4, "EndTxn": 4, "Produce": 1, "InitProducerID": 7, "JoinGroup": 8,
			"TxnOffsetCommit": 1, "AddPartitionsToTxn": 0, "AddOffsetsToTxn": 0, story.APIRequest: 0, story.APICall: 0, story.APIPost: 0,
		},
		outside:  "the connection was cut in place of the response to %s",
		applies:  getsResponse,
		Survived: true,
	},
	{ // The program finds the new leader or coordinator, and sends the request again.
		act:   "move",
		what:  "the broker refused %s, as if it were no longer the leader or coordinator",
		Needs: needs(judge.NeedsError),
		rule:  "error times=all code={moved}",
		priorities: map[string]int{
			"OffsetCommit": 10, "ShareAcknowledge": 7, "EndTxn": 7, "Produce": 9, "InitProducerID": 9,
			"TxnOffsetCommit": 2, "AddPartitionsToTxn": 1, "AddOffsetsToTxn": 1,
		},
	},
	{ // Acknowledged data survives on another broker.
		act:        "kill-broker",
		what:       "the broker was killed after it applied %s",
		Needs:      needs(judge.NeedsApplied),
		rule:       "kill at=response for=2s",
		priorities: map[string]int{"OffsetCommit": 3, "ShareAcknowledge": 3, "EndTxn": 2, "Produce": 2},
		slow:       true,
		applies:    func(_ *story.Step, _ *Learned, s *config.Settings) bool { return s.Brokers > 1 },
	},
	{ // The program gives up its partitions only when the work on their records is done.
		act:        "rebalance",
		what:       "a second instance joined while %s was under way",
		Needs:      needs(judge.NeedsRebalance),
		Rank:       1,
		rule:       "hold",
		priorities: map[string]int{"OffsetCommit": 4, "EndTxn": 8, "Produce": 7},
		slow:       true,
		Second:     true,
		applies:    StaysInGroup,
	},
	{ // The same with input that keeps arriving, so that the program has uncommitted work when it gives them up. That fails
		// if its fetches wait behind the held heartbeat.
		act:        "rebalance-amid-input",
		what:       "a second instance joined after %s, while more input arrived",
		Needs:      needs(judge.NeedsRebalance),
		Rank:       1,
		priorities: map[string]int{"Fetch": 2, "ShareFetch": 6, "EndTxn": 3},
		slow:       true,
		Second:     true,
		Arriving:   true,
		applies:    StaysInGroup,
	},
	{ // An instance that its group has replaced can no longer write. At a service, a check before the write is not enough.
		act:   Pause,
		what:  "paused at %s until a second instance had taken over",
		Needs: needs(judge.NeedsTakeover, judge.NeedsKnownTransaction, judge.NeedsLiveTransaction),
		Rank:  1,
		rule:  "hold",
		priorities: map[string]int{
			"OffsetCommit": 1, "ShareAcknowledge": 2, "EndTxn": 3, "Produce": 6, "TxnOffsetCommit": 0, story.APIRequest: 2, story.APICall: 3,
		},
		slow:    true,
		Second:  true,
		Signals: true,
		applies: StaysInGroup,
	},
	{ // The same when locks and marks in a database have had time to expire. longPauses chooses the steps.
		act:     LongPause,
		what:    "paused at %s for its session timeout, until a second instance had taken over",
		Needs:   needs(judge.NeedsTakeover),
		Rank:    2,
		rule:    "hold",
		Second:  true,
		Signals: true,
	},
	{ // After a rejected write, the program keeps what it has fetched ahead. It also handles the next error as it did the first.
		act:         Backlog,
		what:        "the broker rejected single writes amid a backlog, beginning with %s",
		Needs:       needs(judge.NeedsError),
		Rank:        2,
		rule:        reject,
		Closing:     true,
		StartsEarly: true,
	},
	{ // The next instance continues behind the last commit, even if the markers of its transaction are late.
		act:         QuietRestart,
		what:        "killed after a quiet spell and one more record",
		Needs:       needs(judge.NeedsRestart, judge.NeedsResultAfterQuiet),
		Rank:        2,
		Closing:     true,
		StartsEarly: true,
	},
	{ // No commit passes a record that is still being retried. Unlike a hanging write, a rejected one lets the next writes through.
		act:     RejectOvertaken,
		what:    "the broker rejected %s, while the other writes went on",
		Needs:   needs(judge.NeedsError),
		Rank:    4,
		rule:    reject,
		Closing: true,
	},
	{ // The program does not commit the records whose work a rebalance has cancelled. A held write keeps that work unfinished.
		act:     RebalanceAtWrite,
		what:    "a second instance joined while %s was under way",
		Needs:   needs(judge.NeedsRebalance),
		Rank:    2,
		rule:    "hold",
		Second:  true,
		Closing: true,
	},
	{ // The same, but the program cannot finish its work before the partitions have moved. Only the repetition of a rebalance has it.
		act:     RebalancePastWrite,
		what:    "a second instance joined, and had time to take over, while %s was under way",
		Needs:   needs(judge.NeedsRebalance),
		Rank:    2,
		rule:    "hold",
		Second:  true,
		Closing: true,
	},
	{ // The client takes an error for neither a success nor a failure. Kafka responds like this if its followers are slow.
		act:      TimedOut,
		what:     "the broker stored %s, but responded with REQUEST_TIMED_OUT",
		Needs:    needs(judge.NeedsError, judge.NeedsApplied),
		Rank:     2,
		rule:     "error code=REQUEST_TIMED_OUT at=response",
		Survived: true,
		Closing:  true,
	},
}

func needs(all ...judge.Need) []judge.Need { return all }

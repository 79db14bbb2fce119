// Package conformance tests whether a broker behaves like Apache Kafka.
//
// It consists of small cases, each with a stable id, the rule that it tests and one verdict. Apache Kafka 4.3.1 and
// 4.4.0 are the oracle: if Kafka fails a case, the case is wrong. A case sends protocol requests itself, at chosen
// versions and with hand-built record batches.
//
// The suite assumes nothing about the broker behind the address. It creates its own topics, groups and transactional
// ids, named oncelog-<run>-..., and deletes the topics and groups afterwards. The name of a dead-letter topic also
// starts with the prefix that the broker requires.
package conformance

// Each section has a list of its cases. Most ids name the list and its file: txn/zombie/3 is in txnZombieCases, in
// txn_zombie.go. The areas crash, leader and compaction share the rules in state_*.go. ids.txt names the file of each case.
// The names of the other files start with engine_. These files run the cases:
//
//	engine_run.go         a whole run; engine_config.go has its settings
//	engine_judge.go       one case: what it needs, its cleanup and its verdict
//	engine_setup.go       tells a failed setup from a broken rule
//	engine_readback.go    tells wrong records from the differences that SHOULD excuses
//	engine_cases.go       puts the lists of all sections in the order of a report
//	engine_versions.go    repeats the delivery rules with the oldest API versions
//	engine_model.go       what consumers must see, after all that a broker has acknowledged
//	engine_life.go        a producer in that model; the cases that txn_life.go generates for several sections of txn
//	engine_sequence.go    runs the steps of the area sequence; engine_actions*.go has what a step can do
//	engine_compare.go     compares a broker with the model; engine_shorten.go makes a bug report of a difference
//	engine_disruption.go  makes the cases of those three areas; engine_state.go has the helpers of their rules
//	engine_crash.go       runs cases across one crash; engine_restart.go causes it
//	engine_target.go      restarts the broker if a case crashed it
//	engine_report.go      results; engine_text.go prints them, and engine_explain.go describes what a case tests
//	engine_record.go      records a broker's responses; engine_oracle.go compares them with Kafka's
//
// These files provide the helpers that cases are written with:
//
//	engine_t.go           T, with the checks and everything that a case created
//	engine_conn.go        one connection; engine_identity.go has its login
//	engine_route.go       finds the controller, and keeps requests to the versions that the broker offers
//	engine_topic.go       topics; likewise the files of batches, groups, offsets, quotas and so on

import (
	"fmt"
	"slices"
	"strings"
)

// Version is the value of Report.Suite. It stays the same when cases are added or changed; Report.Program shows which
// release's cases have made a report.
const Version = "0.1"

// Level specifies how strictly a case's rule is required.
type Level string

const (
	// Must marks a rule that every broker has to follow: a difference fails the run.
	Must Level = "MUST"
	// Should marks a rule that clients can work without: a difference is noted, and fails the run only if Config.Strict is set.
	// Wrong records after an acknowledgement always fail it; see Check.WrongRecords.
	Should Level = "SHOULD"
	// Observed marks behavior that was seen in Apache Kafka: a difference is only noted.
	Observed Level = "OBSERVED"
)

// Need is one capability that the target must offer for a case to apply. A case whose needs are not met is skipped,
// with the first missing need as the reason.
type Need struct {
	Key     int16      // request key; used when Feature is empty
	Version int16      // the broker must support at least this version of Key
	Kafka   string     // the first Kafka release with Version, if the rule dates from that release
	Feature string     // finalized feature, by its name
	Level   int16      // lowest finalized level of Feature
	Brokers int        // lowest number of brokers, when above 0
	Access  accessNeed // logins and permissions, when not empty

	racks int // lowest number of different racks, when above 0
}

// A Case is one rule and the requests that test whether a broker follows it.
type Case struct {
	ID          string // area/section/n, stable, never reused
	Title       string // the rule as a sentence, with the protocol's names of APIs, fields and errors
	Requirement string // the source of the rule: a KIP or a Kafka class
	Level       Level  // Cases sets Must if this is empty
	Needs       []Need
	// Alone is set if no other case may run concurrently. Kafka verifies all unverified transactions of a node in one
	// request to the coordinator, and responds to all of them with the error code that suits the first one's version
	// (AddPartitionsToTxnManager.addTxnData).
	Alone       bool
	Destructive bool // may crash a weak broker, so it runs only on request, last and alone
	Run         func(*T)
}

// api returns the Need that the broker supports the API key at the given version or higher.
func api(key, version int16) Need { return Need{Key: key, Version: version} }

// kafka4 returns the Need for a rule that is new in Kafka 4.0. It is met by brokers that support Metadata v13, which
// came with that release.
func kafka4() Need { return Need{Key: keyMetadata, Version: 13, Kafka: "4.0"} }

// tv2 returns the needs of version 2 of the transaction protocol (KIP-890): Produce 12, EndTxn 5 and the finalized feature.
func tv2() []Need {
	return []Need{
		{Feature: "transaction.version", Level: 2},
		api(keyProduce, 12), api(keyEndTxn, 5),
	}
}

// tv1 returns the needs of version 1 of the transaction protocol (KIP-98).
func tv1() []Need {
	return []Need{api(keyProduce, 3), api(keyAddPartitionsToTxn, 0), api(keyEndTxn, 0)}
}

// txnOffsets returns the needs of a transaction that also commits offsets, with version tv of the protocol.
func txnOffsets(tv int) []Need {
	if tv == 1 {
		return append(tv1(), api(keyAddOffsetsToTxn, 0), api(keyTxnOffsetCommit, 0))
	}
	return append(tv2(), api(keyTxnOffsetCommit, 5))
}

// Select returns the cases whose id equals a filter or lies below it: the filter "txn/fencing" selects txn/fencing/1.
// Without filters it returns all cases. If cases has the random sequences, the whole id of another seed selects its sequence.
//
// Errors: ErrConfig if a filter selects nothing, so that a typo does not count as a pass.
func Select(cases []Case, filters []string) ([]Case, error) {
	if len(filters) == 0 {
		return cases, nil
	}
	for _, f := range filters {
		isKnown := func(c Case) bool { return c.ID == f }
		last := slices.IndexFunc(cases, func(c Case) bool { return c.ID == fmt.Sprint(seedSection, recordedSeeds) })
		if seed, isNew := newSeed(f); isNew && last >= 0 && !slices.ContainsFunc(cases, isKnown) {
			cases = slices.Insert(slices.Clone(cases), last+1, seedCase(seed))
		}
		if !slices.ContainsFunc(cases, func(c Case) bool { return c.matches(f) }) {
			return nil, fmt.Errorf("%w: no conformance case matches %q", ErrConfig, f)
		}
	}
	left := func(c Case) bool { return !slices.ContainsFunc(filters, c.matches) }
	return slices.DeleteFunc(slices.Clone(cases), left), nil
}

func (c Case) matches(filter string) bool {
	filter = strings.TrimSuffix(filter, "/")
	return c.ID == filter || strings.HasPrefix(c.ID, filter+"/")
}

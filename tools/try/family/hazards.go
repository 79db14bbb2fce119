package main

import "slices"

// A variant changes the consumer in a way that fits only a few combinations. All but "transactor", "upsert", "audit",
// "letter", the commit intervals and the twins of backlog.go are mistakes.
var (
	rawVariants        = []string{"new-producer", "reuses-sequence", "bumps-epoch"} // library.go
	transactorVariants = []string{                                                  // transactions.go
		"transactor", "repeats-transaction", "no-seek", "last-offset", "offsets-outside", "shared-id", "slow-work", "long-timeout",
		"no-generation", "ignores-send", "keeps-producer", "offsets-later",
	}
	variants = slices.Concat(rawVariants, transactorVariants, auditVariants, letterVariants, intervalVariants,
		backlogVariants, pendingVariants,
		[]string{"acks-0", "no-idempotence", "delivers-aborted", "ignores-dead-letter", "key-of-process", "upsert"})
)

// has reports whether the consumer has one of the variants.
func (c combination) has(variants ...string) bool { return c.is("variant", variants...) }

// A program has one hazard of docs/concepts/how-delivery-goes-wrong.md, or is the repaired twin of such programs. The tests
// of cmd/oncelog/internal/try/verdict state what oncelog try must find in it.
//
// The programs for application-resend, commit-timeout and epoch-bump react to a lost response.
// Others react only to their client's own timeout, which no run outlasts, so verdicts still name
// these hazards as not checked. The programs for reused-sequence, transaction-markers and
// epoch-bump use franz-go like the rest, and imitate bugs of other libraries.
type program struct {
	name        string
	combination string
}

const transactional = "size,transaction,retry,topic,no,one,text,finish,safe"

// programs lists each twin, followed by the faulty programs that differ from it in one respect.
var programs = []program{
	{"twin-versioned-upsert", "size,after,retry,database,yes,one,repeated,finish,safe+upsert"},
	{"plain-upsert", "size,after,retry,database,no,one,repeated,finish,safe+upsert"},

	{"twin-unique-row", "size,after,retry,database,yes,one,text,finish,safe"},
	{"shutdown-in-batch", "size,after,retry,database,yes,one,text,commit,safe"},
	{"no-unique-key", "size,after,retry,database,no,one,text,finish,safe"},

	{"twin-idempotent-call", "one,after,retry,calls,yes,one,text,finish,safe"},
	{"read-uncommitted", "one,after,retry,calls,yes,one,text,finish,read-uncommitted"},
	{"delivers-aborted", "one,after,retry,calls,yes,one,text,finish,safe+delivers-aborted"},
	{"commit-first", "one,before,retry,calls,yes,one,text,finish,safe"},
	{"commit-by-timer", "one,timer,retry,calls,yes,one,text,finish,safe"},
	{"shutdown-in-outage", "one,after,retry,calls,yes,one,text,commit,safe"},
	{"gives-up", "one,after,give-up,calls,yes,one,text,finish,safe"},
	{"no-idempotency-key", "one,after,retry,calls,no,one,text,finish,safe"},
	{"key-of-process", "one,after,retry,calls,yes,one,text,finish,safe+key-of-process"},
	{"key-of-batch", "size,after,retry,calls,yes,many,text,finish,safe"},

	{"twin-never-loses", "one,after,dead-letter,topic,no,one,text,finish,safe"},
	{"acks-0", "one,after,dead-letter,topic,no,one,text,finish,safe+acks-0"},
	{"unchecked-send", "one,after,skip,topic,no,one,text,finish,safe"},
	{"acks-1", "one,after,dead-letter,topic,no,one,text,finish,acks-1"},
	{"reuses-sequence", "one,after,dead-letter,topic,no,one,text,finish,safe+reuses-sequence"},
	{"ignores-dead-letter", "one,after,dead-letter,topic,no,one,text,finish,safe+ignores-dead-letter"},

	{"twin-never-duplicates", "one,before,retry,topic,no,one,text,finish,safe"},
	{"no-idempotence", "one,before,retry,topic,no,one,text,finish,safe+no-idempotence"},
	{"new-producer", "one,before,retry,topic,no,one,text,finish,safe+new-producer"},
	{"bumps-epoch", "one,before,retry,topic,no,one,text,finish,safe+bumps-epoch"},

	{"twin-session", transactional},
	{"tv1", "size,transaction,retry,topic,no,one,text,finish,tv1"},
	{"no-transaction", "size,after,retry,topic,no,one,text,finish,safe"},

	{"twin-transactor", transactional + "+transactor"},
	{"repeats-transaction", transactional + "+repeats-transaction"},
	{"no-seek", transactional + "+no-seek"},
	{"last-offset", transactional + "+last-offset"},
	{"offsets-outside", transactional + "+offsets-outside"},
	{"shared-id", transactional + "+shared-id"},
	{"slow-work", transactional + "+slow-work"},
	{"long-timeout", transactional + "+long-timeout"},
	{"no-generation", transactional + "+no-generation"},
	{"ignores-send", transactional + "+ignores-send"},
	{"keeps-producer", transactional + "+keeps-producer"},
	{"offsets-later", transactional + "+offsets-later"},
}

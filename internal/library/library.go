// Package library recognizes a program's Kafka library or framework, and has its words for the changes that oncelog try and
// oncelog why advise.
//
// A library is recognized by its software name, or else by its default client id or assignor. The
// requests alone do not identify kafka-go's Writer, a client id that several libraries share, or
// most clients that have failed to connect. These files make up the package:
//
//	libraries.go  the table: the signs of each library, and its words for each remedy
//	settings.go   the libraries' names for Kafka's settings
//	reword.go     puts advice that uses Kafka's names into these words
//	streams.go    recognizes the clients and the topics of Kafka Streams
package library

import (
	"cmp"
	"regexp"
	"slices"
	"sync"

	"github.com/oncelog/oncelog/internal/lazy"
)

// A Library is the name of a library or framework. It is empty if that is not known.
type Library string

// Own is the software name of oncelog's own clients. Their users cannot change their code, so they get Kafka's names.
const Own = "oncelog"

// A Remedy is a change that fixes a mistake. Each library has its own wording for it.
type Remedy int

// The remedies.
const (
	WaitForWork   Remedy = iota + 1 // commit an offset when its work is done, and not before
	CommitOffsets                   // commit them at all
	CheckSends
	WaitForAcks
	JoinGroup
	StartAtBeginning
	UseIdempotence
	UpdateClient // whose idempotent producer reuses sequences
	UseTransaction
	AddOffsets
	ReadOnlyCommitted
	FinishRevoked
	AckAfterWork // of records that a share group delivers
	ReleaseFailed
	RenewLocks

	commitNowhereElse // than in the transaction
	allowSlowWork
	allowPauses
	abortSooner
	negotiateVersions
)

// words are the settings and calls that a library has for remedies.
type words map[Remedy]string

// A row is a library or framework that is recognized by the regular expression signs.
type row struct {
	name  Library
	signs string
	words words
}

// alternatives are the parts of a remedy that differ for programs that write to topics, and for others.
var alternatives = lazy.Regexp(`<([^|>]*)\|([^|>]*)>`)

// Advice returns the sentences that tell users of l how to apply r, or "" if it has none of its own. writes selects the variant
// for programs that write to topics.
func (l Library) Advice(r Remedy, writes bool) string {
	if r == ReadOnlyCommitted && l.DeliversAborted() {
		return "Read this topic with another client: " + string(l) + " delivers aborted records even with read_committed."
	}
	i := slices.IndexFunc(table, func(one row) bool { return one.name == l })
	switch {
	case i < 0:
		return ""
	case writes:
		return alternatives().ReplaceAllString(table[i].words[r], "$1")
	}
	return alternatives().ReplaceAllString(table[i].words[r], "$2")
}

// DeliversAborted reports whether l can deliver records of aborted transactions even with read_committed.
func (l Library) DeliversAborted() bool {
	return slices.Contains([]Library{"kafka-go", "kafkajs", "NestJS"}, l)
}

// All returns the libraries and frameworks of the table, in its order.
func All() (all []Library) {
	for _, one := range table {
		all = append(all, one.name)
	}
	return slices.Compact(all)
}

// compiledSigns returns the signs of each row.
var compiledSigns = sync.OnceValue(func() (all []*regexp.Regexp) {
	for _, one := range table {
		all = append(all, regexp.MustCompile("(?m)"+one.signs))
	}
	return all
})

var anySoftware = lazy.Regexp(`(?m)^software (\S+) (\S*)`)

// Recognize identifies a program's library or framework from the text shown (its requests, arguments and output), or else from
// its linked libraries, which it may not all use. The version is empty if it is not known.
func Recognize(shown, linked string) (l Library, version string) {
	for _, text := range []string{shown, linked} {
		for i, signs := range compiledSigns() {
			if signs.MatchString(text) {
				return table[i].name, versionIn(signs.FindAllStringSubmatch(shown+"\n"+linked, -1))
			}
		}
	}
	if found := anySoftware().FindStringSubmatch(shown); found != nil {
		return Library(found[1]), found[2]
	}
	return "", ""
}

// versionIn returns the first capture group of the matches that is not empty, or "".
func versionIn(matches [][]string) string {
	for _, groups := range matches {
		if version := cmp.Or(groups[1:]...); version != "" {
			return version
		}
	}
	return ""
}

// Signs holds what a client's requests show of its library. Each may be empty.
type Signs struct{ Software, ClientID, Assignor string }

// Library returns the library that has sent the requests. For a framework, it returns the library that it is built on, because
// requests do not show how the program configures that.
func (s Signs) Library() Library {
	const streams = "Kafka Streams" // it ignores the consumer's settings for commits
	byID, _ := Recognize("client.id "+s.ClientID+"\nassignor "+s.Assignor, "")
	switch {
	case s.Software == Own || byID == Own:
		return ""
	case s.Software != "" && byID != streams:
		bySoftware, _ := Recognize("software "+s.Software+" 0", "")
		return bySoftware
	}
	return cmp.Or(builtOn[byID], byID)
}

// builtOn has the library of each framework that can be recognized by its requests, unless they name other software.
var builtOn = map[Library]Library{
	"Quarkus": "apache-kafka-java", "FastStream": "aiokafka", "Faust": "aiokafka", "NestJS": "kafkajs", "Watermill": "sarama",
}

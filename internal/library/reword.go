package library

import (
	"regexp"
	"strings"
	"sync"
)

// The phrases that stand for remedies in advice that uses Kafka's names. Each must end a clause, because a library's words for it
// can be several sentences.
const (
	SetIdempotence    = "set enable.idempotence=true and acks=all" + RemoveConflicts
	TurnOnIdempotence = "turn on idempotence, so that the broker recognizes a retry: " + SetIdempotence
	UseAcksAll        = "use acks=all"
	SetEarliest       = "set auto.offset.reset=earliest"
	SetReadCommitted  = "set isolation.level=read_committed"
	SendOffsets       = "add the offsets to the transaction (sendOffsetsToTransaction)"
	NoAutoCommit      = "set enable.auto.commit=false"
	PollSooner        = "raise max.poll.interval.ms above the time that the work between two polls takes, or take fewer records in " +
		"one poll (max.poll.records)"
	NoFixedVersion          = "if the client has a fixed version of Kafka, remove or correct it"
	RaiseSessionTimeout     = "raise session.timeout.ms"
	LowerTransactionTimeout = "lower transaction.timeout.ms"
)

// RemoveConflicts ends advice that turns on idempotence. With these settings, which no request shows, the producer would not start.
const RemoveConflicts = ", and remove any retries=0 or max.in.flight.requests.per.connection above 5"

var phrases = map[string]Remedy{
	SetIdempotence: UseIdempotence, TurnOnIdempotence: UseIdempotence, UseAcksAll: WaitForAcks, SetEarliest: StartAtBeginning,
	SetReadCommitted: ReadOnlyCommitted, SendOffsets: AddOffsets, NoAutoCommit: commitNowhereElse, PollSooner: allowSlowWork,
	NoFixedVersion: negotiateVersions, RaiseSessionTimeout: allowPauses, LowerTransactionTimeout: abortSooner,
}

// setting matches a whole name with dots, and its value if that follows.
const setting = `[a-z]+(?:\.[a-z]+)+(?:=\w+)?`

// command matches the rest of a sentence that has a command of oncelog, whose arguments can be any names.
const command = `(?:oncelog |--topic ).*?(?:\. |$)`

var (
	settings = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(setting) })
	parts    = sync.OnceValue(func() *regexp.Regexp {
		all := []string{command}
		for phrase := range phrases { // none begins like another
			all = append(all, regexp.QuoteMeta(phrase))
		}
		return regexp.MustCompile(strings.Join(append(all, ` \(`+setting+`\)`, setting), "|"))
	})
)

// Reword returns advice that uses Kafka's names in the words of l. It changes the phrases above, and the names of clients' settings.
func (l Library) Reword(advice string) string {
	if l == "" {
		return advice
	}
	return parts().ReplaceAllStringFunc(advice, func(part string) string {
		if name, inParentheses := strings.CutPrefix(part, " ("); inParentheses {
			if name = strings.TrimSuffix(name, ")"); namesOf[l][name] == absent {
				return ""
			}
			return " (" + l.rename(name) + ")"
		}
		remedy, isPhrase := phrases[part]
		if !isPhrase {
			return l.rename(part)
		}
		if own := l.Advice(remedy, true); own != "" {
			return strings.ToLower(own[:1]) + strings.TrimSuffix(own[1:], ".")
		}
		return settings().ReplaceAllStringFunc(part, l.rename)
	})
}

// rename returns the name that l has for a setting, which may be followed by a value. It returns any other text unchanged.
func (l Library) rename(text string) string {
	name, value, hasValue := strings.Cut(text, "=")
	own := namesOf[l][name]
	switch {
	case own == "", own == absent:
		return text
	case !hasValue:
		return own
	case strings.Contains(own, " "):
		return own + " for " + value
	}
	return own + "=" + value
}

package diagnosis

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/progress"
)

// maxNames limits the names in a list.
const maxNames = 3

// Seconds formats a duration, such as "2.5 s" or "30 s".
func Seconds(d time.Duration) string {
	if d < 10*time.Second {
		return fmt.Sprintf("%.1f s", max(d, 0).Seconds())
	}
	return fmt.Sprintf("%.0f s", d.Seconds())
}

func endSentence(text string) string {
	if strings.HasSuffix(text, "?") {
		return text
	}
	return text + "."
}

// placesText names the first of the partitions, and counts the others.
func placesText(places []progress.Place) string {
	if len(places) == 1 {
		return places[0].String()
	}
	return fmt.Sprintf("%s and %s", places[0], phrase.Count(len(places)-1, "other partition"))
}

func namesText(names []string) string {
	if len(names) > maxNames {
		return phrase.FirstOf(names, maxNames)
	}
	return strings.Join(names, " and ")
}

// memberText names a member by its client id if that is unique in the group, and otherwise by its member id.
func (f *facts) memberText(m *progress.Member) string {
	isShared := slices.ContainsFunc(f.Members, func(other progress.Member) bool { return other.ID != m.ID && other.Client == m.Client })
	switch {
	case m.Client != "" && !isShared:
		return "member " + m.Client
	case strings.HasPrefix(m.ID, m.Client):
		return "member " + m.ID
	}
	return fmt.Sprintf("member %s (client id %s)", m.ID, m.Client)
}

// clientText returns a phrase such as "client billing", which a reader cannot take for a program and its version.
func clientText(e *history.Event) string {
	if e.Client == "" {
		return e.Who()
	}
	return "client " + e.Client
}

// ago returns a phrase such as "2.5 s ago" for a time in Unix nanoseconds.
func (f *facts) ago(at int64) string { return Seconds(f.since(at)) + " ago" }

func (f *facts) since(at int64) time.Duration { return f.now.Sub(time.Unix(0, at)) }

// reasonText returns a suffix with the first sentence of a client's reason, or "" if it gave none.
func reasonText(e *history.Event) string {
	if e.ClientReason == "" {
		return ""
	}
	first, _, _ := strings.Cut(e.ClientReason, ". ")
	return fmt.Sprintf(" (its reason: %q)", strings.TrimSuffix(first, "."))
}

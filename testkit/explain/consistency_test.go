package explain_test

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/explain"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// This file compares the lines of why with the counts and the commits of its account.

var (
	uncommittedClaim = regexp.MustCompile(`Group (\S+) .*?was sent (offset .*), and has not committed past`)
	claimedRecord    = regexp.MustCompile(`offset (\d+) of (\S+)-(\d+) `)
	repeatsOfAccount = regexp.MustCompile(`records of \S+ \([^)]*?(\d+) of them again`) // a count of offsets includes compacted ones
	repeatsOfHabits  = regexp.MustCompile(`Sent again after [^:]*: (?:up to )?(\d+) record`)
)

func numberIn(t *testing.T, text string) int {
	t.Helper()
	n, err := strconv.Atoi(text)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// wantTrueCommits requires that text calls no record uncommitted that the events show to be committed. It returns the number of
// such claims. A group that has begun again at the start of its log has to commit its records anew.
func (m *healthyRun) wantTrueCommits(text string, events []event.Event) (claims int) {
	h := history.New(events)
	for _, claim := range uncommittedClaim.FindAllStringSubmatch(text, -1) {
		l, hasLost := m.losses[claim[1]]
		for _, record := range claimedRecord.FindAllStringSubmatch(claim[2], -1) {
			claims++
			id := history.PartitionID{Topic: record[2], Partition: int32(numberIn(m.t, record[3]))}
			contradicts := func(c *history.Commit) bool {
				isVoid := hasLost && !l.latest && c.At <= l.at.UnixNano()
				return c.TookEffect() && c.Offset > int64(numberIn(m.t, record[1])) && !isVoid
			}
			if c := history.Last(h.Group(claim[1]).Commits[id], contradicts); c != nil {
				m.t.Errorf("group %s has committed offset %d of %s:\n%s", c.Group, c.Offset, c.Place(), text)
			}
		}
	}
	return claims
}

// wantAllRepeatsCounted requires that the entries and the lines in text cover as many repeats as the account has for its groups.
// It returns that number.
func wantAllRepeatsCounted(t *testing.T, summary *explain.Summary, text string) (repeats int) {
	t.Helper()
	sum := func(pattern *regexp.Regexp, text string) (total int) {
		for _, match := range pattern.FindAllStringSubmatch(text, -1) {
			total += numberIn(t, match[1])
		}
		return total
	}
	account := summary.Account(100)
	for _, line := range account {
		if strings.HasPrefix(strings.TrimSpace(line), "group ") {
			repeats += sum(repeatsOfAccount, line)
		}
	}
	counted := sum(repeatsOfHabits, text)
	for _, x := range slices.Concat(summary.Entries...) {
		if x.Problem == explain.Redelivered {
			counted += int(x.Range.Last - x.Range.First + 1)
		}
	}
	if counted < repeats {
		t.Errorf("the account has %d repeats, but the other lines only %d:\n%s\n%s", repeats, counted, strings.Join(account, "\n"), text)
	}
	return repeats
}

func TestAttemptsThatACommitHasEndedAreStillCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, nil)
		s.writeOne()
		s.writeOne()
		c := s.consume("billing", "biller")
		for range 3 {
			c.seek(0)
		}
		s.must(c.commit())
		c.Close()
		const attempts = "Group billing was sent offset 0 of orders-0 4 times, and then committed past it"
		summary, text := s.summary(s.ring.Kept(), 5)
		wantPhrases(t, text, attempts, "a seek: up to 6 records of group billing")
		if repeats := wantAllRepeatsCounted(t, summary, text); repeats != 6 || len(summary.Entries) > 0 {
			t.Errorf("want 6 repeats in the account, not %d, and no entry:\n%s", repeats, text)
		}

		// The line stays true when the group has lost that commit, and reads the records again from a lower offset.
		tick()
		admin, start := kadm.NewClient(s.client("admin")), kadm.Offsets{}
		_, err := admin.DeleteGroup(t.Context(), "billing")
		s.must(err)
		start.AddOffset(topic, 0, 0, -1)
		s.must(admin.CommitAllOffsets(t.Context(), "billing", start))
		s.consume("billing", "biller")
		_, text = s.summary(s.ring.Kept(), 5)
		wantPhrases(t, text, attempts)
	})
}

func TestADeliveryThatWasCommittedIsNotCalledUncommitted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, nil)
		s.writeOne()
		c := s.consume("billing", "biller")
		s.must(c.commit())
		c.Close()
		tick()
		_, err := kadm.NewClient(s.client("admin")).DeleteGroup(t.Context(), "billing")
		s.must(err)
		c = s.consume("billing", "biller")
		for range 3 {
			c.seek(0)
		}
		found, _ := s.readingProblems()
		wantPhrases(t, strings.Join(explain.RetryLines(found), "\n"), "Group billing was sent offset 0 of orders-0 5 times.")
	})
}

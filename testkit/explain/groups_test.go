package explain_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/testkit/await"
	"github.com/oncelog/oncelog/testkit/explain"
)

func TestAStuckGroupComesFirstAndReplacesItsRedeliveries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, nil)
		s.writeOne()
		for range 3 {
			s.consume("billing", "biller").Close()
		}
		for range 2 {
			s.consume("mail", "mailer").Close()
		}
		summary, text := s.summary(s.ring.Kept(), 5)
		wantPhrases(t, text, "orders-0: group billing is stuck at the record at offset 0", "sent 3 times", "its reason:", "dead-letter topic")
		if len(summary.Entries) != 2 || summary.Entries[0][0].Problem != explain.Stuck {
			t.Fatalf("want the stuck group, and then the other one:\n%s", text)
		}
		if rest := summary.Entries[1]; len(rest) != 1 || rest[0].Range.Group != "mail" {
			t.Errorf("want only the redelivery of mail:\n%s", text)
		}
		s.must(s.consume("billing", "biller").commit())
		if _, text := s.summary(s.ring.Kept(), 5); strings.Contains(text, "stuck") {
			t.Errorf("after the commit:\n%s", text)
		}
	})
}

func TestAHealthyGroupHasALineOnlyIfItIsNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, nil)
		s.writeOne()
		s.must(s.consume("billing", "first").commit())
		s.consume("billing", "reserve")
		if summary, text := s.summary(s.ring.Kept(), 5); len(summary.Present) > 0 {
			t.Errorf("without a name:\n%s", text)
		}
		client, err := kgo.NewClient(s.optionsFor(await.ClientID)...)
		s.must(err)
		defer client.Close()
		q := queryOf(s.ring.Kept())
		q.Group = "billing"
		summary, err := explain.Summarize(t.Context(), client, q)
		s.must(err)
		wantPhrases(t, strings.Join(summary.Present, "\n"), "Group billing has nothing left to read in orders", "2 members for 1 partition")
	})
}

func TestOnlyANamedGroupGetsHints(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, nil)
		s.writeOne()
		for _, group := range []string{"earlier", "billing"} {
			c := s.consume(group, "first")
			s.must(c.commit())
			c.Close()
			tick()
		}
		client, err := kgo.NewClient(s.optionsFor(await.ClientID)...)
		s.must(err)
		defer client.Close()
		for group, want := range map[string]bool{"": false, "billing": true} {
			q := queryOf(s.ring.Kept())
			q.Group = group
			summary, err := explain.Summarize(t.Context(), client, q)
			s.must(err)
			if text := strings.Join(summary.Present, "\n"); strings.Contains(text, "a fixed group.id") != want {
				t.Errorf("with the group %q: %q", group, text)
			}
		}
	})
}

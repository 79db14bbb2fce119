package explain_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/internal/library"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/explain"
)

func TestTheBriefTextHasAtMost14Lines(t *testing.T) {
	lost := event.Of(event.Append)
	lost.Topic, lost.Client = topic, "two\nlines"
	for entries := range 8 {
		for present := range 16 {
			s := &explain.Summary{
				Entries: slices.Repeat([][]explain.Explanation{{{Problem: explain.Lost, Batch: &lost, Cause: "cause", Do: "do"}}}, entries),
				Unknown: []string{"A gap.", "Another."},
			}
			s.SetFacts(slices.Repeat([]string{"a group"}, present))
			text := explain.Brief(s, true)
			isCut := 3*entries+min(present, 1)+present > 12 || entries == 0 && present > 11
			if strings.Count(text, "\n") > 14 || strings.Contains(text, "Not shown") != isCut || !strings.Contains(text, "A gap.") {
				t.Errorf("%d entries and %d groups:\n%s", entries, present, text)
			}
		}
	}
}

func TestProblemsOverHTTP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		s.behindFaults("lose-response").play("a / a")
		for query, want := range map[string]string{
			"":                `"title":"orders-0: the record at offset 1 is a duplicate","count":1`,
			"format=text":     "is a duplicate of offset 0",
			"format=json":     `"advice":"` + library.SetIdempotence + `","often_harmless":false`,
			"topic=another":   `"problems":[]`,
			"since=yesterday": "since must be",
			"format=xml":      "format must be",

			fmt.Sprint("since=", time.Now().UnixMilli()): `"problems":[]`,
		} {
			w := httptest.NewRecorder()
			explain.ProblemsHandler(s.optionsFor("page"), s.ring, nil).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/api/problems?"+query, nil))
			if !strings.Contains(w.Body.String(), want) {
				t.Errorf("%s: got %s, want %s", query, w.Body, want)
			}
		}
	})
}

func TestTheBriefTextSaysItOnce(t *testing.T) {
	for phrase, play := range map[string]func(*stage){
		"began at offset":      func(s *stage) { s.writeOne(); s.consume("g", "late", atEnd) },
		"of shop for orders-0": func(s *stage) { s.behindFaults("error code=INVALID_RECORD").play("a") },
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, 1, keepForever)
			play(s)
			summary, _ := s.summary(s.ring.Kept(), 5)
			if text := explain.Brief(summary, false); strings.Count(text, phrase) != 1 {
				t.Errorf("want %q once:\n%s", phrase, text)
			}
		})
	}
}

func TestARetryOfTheCommandLineDoesNotReadAsTheBrokers(t *testing.T) {
	for client, name := range map[string]string{"shop": "shop", "oncelog": "the oncelog CLI"} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, 1, keepForever)
			producer := s.behindFaults("lose-response")
			producer.name = client
			producer.play("a / a")
			wantPhrases(t, s.brief(), ", and "+name+" retried without idempotence")
		})
	}
}

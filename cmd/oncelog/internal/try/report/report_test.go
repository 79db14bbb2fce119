package report

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// readOrder returns the log entry of a Fetch of order-1 and order-12, sent by the given program instance and answered
// at the time ms.
func readOrder(program int, ms float64) story.Line {
	return story.Line{Ms: ms, AnsweredMs: ms, Program: program, API: "Fetch",
		Parts: []story.Part{{Topic: "orders", Keys: []string{"order-1", "order-12"}, Records: 2}}}
}

func paid(program int, ms float64, act fault.Act) story.Line {
	l := story.Line{Ms: ms, Program: program, API: "Produce", Acks: -1, Act: act,
		Parts: []story.Part{{Topic: "receipts", Offset: -1, Keys: []string{"order-12"}, Records: 1}}}
	if act == "" {
		l.AnsweredMs = ms
	}
	return l
}

// audited returns the Produce request l with the same record for the topic audit in front.
func audited(l story.Line) story.Line {
	l.Parts = []story.Part{l.Parts[0], l.Parts[0]}
	l.Parts[0].Topic = "audit"
	return l
}

func commits(program int, ms float64, offset int64) story.Line {
	return story.Line{Ms: ms, AnsweredMs: ms, Program: program, API: "OffsetCommit", Parts: []story.Part{{Topic: "orders", Offset: offset}}}
}

func starts(program int, ms float64) story.Line {
	return story.Line{Ms: ms, Program: program, Change: story.Started}
}

func killed(program int, ms float64) story.Line {
	return story.Line{Ms: ms, Program: program, Change: story.Killed, Detail: "SIGKILL"}
}

func TestATimelineFollowsOneRecord(t *testing.T) {
	for name, c := range map[string]struct {
		lost  bool
		story []story.Line
		want  []string
	}{
		"killed between the work and the commit": {
			story: []story.Line{starts(1, 1), readOrder(1, 2), paid(1, 3, fault.LoseAnswer), killed(1, 4), starts(2, 5), readOrder(2, 6),
				paid(2, 7, ""), commits(2, 8, 2), starts(3, 9)},
			want: []string{
				"The program starts", "Reads order-12 from orders", "Writes order-12 to receipts; the response is lost",
				"The program is killed (SIGKILL)",
				"The program starts again", "Reads order-12 from orders again, as its offset was not committed",
				"Writes order-12 to receipts again", "Commits the offset of order-12",
			},
		},
		"committed before the work": {
			lost: true,
			story: []story.Line{starts(1, 1), readOrder(1, 2), commits(1, 3, 1), commits(1, 4, 2), paid(1, 5, fault.Drop), killed(1, 6),
				starts(2, 7)},
			want: []string{
				"The program starts", "Reads order-12 from orders", "Commits the offset of order-12, though its work is not done",
				"Writes order-12 to receipts; the request is lost", "The program is killed (SIGKILL)",
			},
		},
		"dropped after the error of another record": {
			lost: true,
			story: []story.Line{readOrder(1, 1), {
				Ms: 2, AnsweredMs: 2, Program: 1, API: "Produce", Acks: -1, Act: fault.Error, Codes: []string{"RECORD_LIST_TOO_LARGE"},
				Parts: []story.Part{{Topic: "receipts", Keys: []string{"order-1"}, Records: 1}},
			}, commits(1, 3, 2)},
			want: []string{
				"Reads order-12 from orders", "Writes order-1, but not order-12, to receipts; the broker responds with RECORD_LIST_TOO_LARGE",
				"Commits the offset of order-12, which it never writes to receipts",
			},
		},
		"two topics in a request": {
			story: []story.Line{audited(paid(1, 1, "")), audited(paid(1, 2, ""))},
			want:  []string{"Writes order-12 to receipts", "Writes order-12 to receipts again"},
		},
		"two instances": {
			story: []story.Line{starts(1, 1), readOrder(1, 2), starts(2, 3), readOrder(2, 4), paid(2, 5, ""), paid(1, 6, "")},
			want: []string{
				"Instance 1 starts", "Instance 1 reads order-12 from orders", "Instance 2 starts",
				"Instance 2 reads order-12 from orders again, as its offset was not committed",
				"Instance 2 writes order-12 to receipts", "Instance 1 writes order-12 to receipts again",
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var got []string
			for _, s := range follow(c.story, []judge.Incident{{Effect: "receipts", Keys: []string{"order-12"}, Lost: c.lost}})[0].Steps {
				got = append(got, s.Text)
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("%q, want %q", got, c.want)
			}
		})
	}
}

func TestEachLinkOfAReportHasATarget(t *testing.T) {
	wrong := []judge.Wrong{{Effect: "<receipts>", Doubled: []string{"order-12"}}}
	r := &verdict.Result{
		Settings: config.Settings{Program: []string{"<pay>"}}, Runs: 2,
		Effects: []verdict.Effect{{Name: "<receipts>", Guarantee: verdict.AtLeastOnce, Doubled: 2, DoubledRun: 2,
			Causes: []judge.Cause{new(judge.Observation).Explain("output-and-offset-apart", 2)}}},
		Tried: []verdict.Run{{N: 1, Outcome: verdict.Broken, Effects: wrong}, {N: 2, Outcome: verdict.Broken, Effects: wrong},
			{N: 3, Outcome: verdict.Missed}},
	}
	var page strings.Builder
	if err := HTML(r, &page, func(int) ([]story.Line, error) {
		return []story.Line{starts(1, 1), readOrder(1, 2), paid(1, 3, "")}, nil
	}); err != nil {
		t.Fatal(err)
	}
	links := regexp.MustCompile(`href="#([^"]+)"`).FindAllStringSubmatch(page.String(), -1)
	if len(links) == 0 {
		t.Error("there is no link")
	}
	for _, link := range links {
		if n := strings.Count(page.String(), `id="`+link[1]+`"`); n != 1 {
			t.Errorf("%s is there %d times", link[1], n)
		}
	}
	if strings.Contains(page.String(), "<receipts>") || strings.Contains(page.String(), "<pay>") {
		t.Error("names are markup")
	}
}

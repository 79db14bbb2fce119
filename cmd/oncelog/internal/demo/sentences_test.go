package demo

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// stepsByScene plays a demo in virtual time, and returns the steps of each scene.
func stepsByScene(t *testing.T, name string) (scenes [][]Step) {
	t.Helper()
	_, steps := playVirtually(t, name, 0)
	for _, s := range steps {
		if s.Kind == Begins {
			scenes = append(scenes, nil)
		}
		scenes[len(scenes)-1] = append(scenes[len(scenes)-1], s)
	}
	return scenes
}

// find returns the index of the first step whose actor and text match the pattern, or -1.
func find(steps []Step, pattern string) int {
	wanted := regexp.MustCompile(pattern)
	return slices.IndexFunc(steps, func(s Step) bool { return wanted.MatchString(s.Who + " " + s.What) })
}

// What a sentence announces happens in the steps of its scene, and no question states what the broker does with its record.
func TestSentencesMatchTheirScenes(t *testing.T) {
	if testing.Short() {
		t.Skip("takes long; make test-all runs it")
	}
	for _, d := range All() {
		t.Run(d.Name, func(t *testing.T) {
			for _, steps := range stepsByScene(t, d.Name) {
				checkQuestion(t, steps)
				checkAnnouncements(t, steps)
			}
		})
	}
}

func checkQuestion(t *testing.T, steps []Step) {
	t.Helper()
	for _, s := range steps {
		if s.Ask == "" {
			continue
		}
		solution := regexp.MustCompile(`stores|stored|is accepted|does not reach|retention deletes|rejects ` + s.Record)
		if solution.MatchString(s.What) {
			t.Errorf("%s: %q gives away the answer to %q", s.Scene, s.What, s.Ask)
		}
		if s.Demo == "quota" || s.Demo == "group-protocol" {
			t.Errorf("%s: asks %q, but is about time", s.Scene, s.Ask)
		}
	}
}

// announcements lists phrases of explanations, and a step that must follow each, or must not.
var announcements = []struct {
	phrase, step string
	follows      bool
}{
	{"The consumer is started again", `reads .* at offset|is never processed`, true},
	{"before it commits\\.", `sends a commit`, true},
	{"No consumer is killed", `crashes$`, false},
	{"accepts the other requests", `OUT_OF_ORDER`, false},
	{"in its buffer when the program ends", `gets the response`, false},
}

func checkAnnouncements(t *testing.T, steps []Step) {
	t.Helper()
	for i, s := range steps {
		for _, a := range announcements {
			if s.Kind == Explains && find(steps[i:i+1], a.phrase) == 0 && (find(steps[i+1:], a.step) >= 0) != a.follows {
				t.Errorf("%s: after %q, want a step %q: %t", s.Scene, s.What, a.step, a.follows)
			}
		}
		fromCommit := strings.HasSuffix(s.What, "the offset that its group has committed.")
		if next := find(steps[i:], `reads .* at offset`); fromCommit && next >= 0 && strings.HasSuffix(steps[i+next].What, "offset 0") {
			t.Errorf("%s: after %q, the consumer starts at offset 0", s.Scene, s.What)
		}
	}
}

// Only with idempotence does the broker reject the requests that follow a failed one, and the demo shows each rejection.
func TestOrderingShowsItsRejections(t *testing.T) {
	const failed, gap = "step-2: NOT_LEADER_OR_FOLLOWER", ": OUT_OF_ORDER_SEQUENCE_NUMBER"
	scenes := stepsByScene(t, "ordering")
	for i, want := range [][]string{{failed}, {failed}, {failed, "step-3" + gap, "step-4" + gap, "step-5" + gap, "step-6" + gap}} {
		var got []string
		for _, s := range scenes[i] {
			if rejected, ok := strings.CutPrefix(s.What, "rejects "); ok && s.Who == "broker 1" {
				got = append(got, rejected)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("scene %d rejects %q, want %q", i+1, got, want)
		}
	}
}

// A record whose commit is left out comes again neither to the running consumer nor to its successor.
func TestBillingShowsThatALaterCommitCoversARecord(t *testing.T) {
	scenes := stepsByScene(t, "billing")
	var got []string
	for _, s := range scenes[len(scenes)-1] {
		if strings.HasPrefix(s.Who, "consumer") && !strings.HasPrefix(s.What, "charges") {
			got = append(got, s.Who+" "+s.What)
		}
	}
	want := []string{
		"consumer-1 reads invoice-1 at offset 0", "consumer-1 sends a commit of offset 1",
		"consumer-1 reads invoice-2 at offset 1", "consumer-1 sends a commit of offset 2",
		"consumer-1 reads invoice-3 at offset 2", "consumer-1 fails to charge invoice-3",
		"consumer-1 reads invoice-4 at offset 3", "consumer-1 sends a commit of offset 4",
		"consumer-2 reads invoice-5 at offset 4", "consumer-2 sends a commit of offset 5",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the steps are\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

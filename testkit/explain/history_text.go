package explain

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/oncelog/oncelog/internal/phrase"
)

// clock is the time format of a step.
const clock = "15:04:05.000"

// Write writes the history to w as text. last limits it to that many of the newest steps; 0 shows all.
func (s *History) Write(w io.Writer, last int) error {
	var b strings.Builder
	fmt.Fprintln(&b, phrase.Printable(s.title()))
	steps := s.History
	if skipped := len(steps) - last; last > 0 && skipped > 0 {
		fmt.Fprintf(&b, "  %d earlier steps are hidden; --last 0 shows all\n", skipped)
		steps = steps[skipped:]
	}
	table := tabwriter.NewWriter(&b, 0, 4, 2, ' ', 0)
	day := ""
	for i := range steps {
		if today := steps[i].At.Format(time.DateOnly); today != day {
			day = today
			fmt.Fprintf(table, " %s (UTC)\n", day)
		}
		steps[i].write(table)
	}
	if err := table.Flush(); err != nil {
		return err
	}
	for _, h := range s.Held {
		writeLines(&b, "holds", h.String())
	}
	writeLines(&b, "next", s.Next...)
	writeLines(&b, "unknown", s.Unknown...)
	_, err := io.WriteString(w, b.String())
	return err
}

// title returns the first line of the history: the id, its current state, its producer and its coordinator.
func (s *History) title() string {
	text := fmt.Sprintf("%s  %s", s.ID, s.State)
	if s.LeftMs > 0 {
		ms := func(n int64) time.Duration { return time.Duration(n) * time.Millisecond }
		text += fmt.Sprintf(", %v of its timeout of %v left", ms(s.LeftMs).Round(100*time.Millisecond), ms(s.TimeoutMs))
	}
	if s.ProducerID >= 0 {
		text += fmt.Sprintf("  producer id %d epoch %d", s.ProducerID, s.ProducerEpoch)
	}
	if s.Coordinator >= 0 {
		text += fmt.Sprintf("  coordinator %d", s.Coordinator)
	}
	if s.Partition >= 0 {
		text += fmt.Sprintf(" (%s-%d)", stateTopic, s.Partition)
	}
	return text
}

func (s *Step) write(w io.Writer) {
	text := s.Text
	if s.Times > 1 {
		text += fmt.Sprintf(" (%d times)", s.Times)
	}
	fmt.Fprintf(w, "  %s\t%s\t%s\t%s\n", s.At.Format(clock), phrase.Printable(s.What), phrase.Printable(s.Client), phrase.Printable(text))
	more := func(label, text string) {
		if text != "" {
			fmt.Fprintf(w, "\t\t\t  %s%s\n", label, phrase.Printable(text))
		}
	}
	more("fenced: ", s.Fences)
	cause := s.Cause.text()
	if s.Since != nil {
		cause += fmt.Sprintf(", at %s", s.Since.At.Format(clock))
		if s.Since.Client != "" {
			cause += " by " + s.Since.Client
		}
	}
	more("cause: ", cause)
	more("do: ", s.Do)
}

// String describes where read_committed consumers stop in the partition.
func (h Held) String() string {
	name := fmt.Sprintf("%s-%d", h.Topic, h.Partition)
	switch {
	case h.First < 0:
		return name + ": no record of the transaction yet"
	case h.LastStable >= 0 && h.LastStable < h.First:
		return fmt.Sprintf("%s from offset %d; an older transaction already stops read_committed consumers at offset %d", name, h.First, h.LastStable)
	}
	text := fmt.Sprintf("%s: read_committed consumers stop at offset %d", name, h.First)
	if h.HighWatermark >= 0 {
		text += fmt.Sprintf("; the high watermark is %d", h.HighWatermark)
	}
	return text
}

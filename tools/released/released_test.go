package main

import (
	"slices"
	"testing"
)

// missing reports the commands and JSON fields of an earlier release that were removed or changed. New items, and items
// that only have another Go name, are not reported.
func TestMissing(t *testing.T) {
	then := []string{"command oncelog dev", "json cmd.row.id number", "json cmd.row.name string", "setting of topics: segment.ms"}
	for name, test := range map[string]struct{ now, gone []string }{
		"all is there, and more":    {now: append(slices.Clone(then), "setting of topics: z")},
		"a command has gone":        {now: then[1:], gone: then[:1]},
		"a field has gone":          {now: []string{then[0], then[1], then[3]}, gone: then[2:3]},
		"a field has another type":  {now: []string{then[0], then[1], "json cmd.row.name number", then[3]}, gone: then[2:3]},
		"a type has another name":   {now: []string{then[0], "json cmd.line.id number", "json cmd.line.more object", "json cmd.line.name string", then[3]}},
		"a type is parted into two": {now: []string{then[0], "json cmd.a.id number", "json cmd.b.name string", then[3]}, gone: then[1:3]},
	} {
		t.Run(name, func(t *testing.T) {
			if got := missing(then, test.now); !slices.Equal(got, test.gone) {
				t.Errorf("missing %q, want %q", got, test.gone)
			}
		})
	}
}

// missing reports a command-line flag whose default has changed since an earlier release, with the new default.
func TestDefaultHasChanged(t *testing.T) {
	got := missing([]string{"flag of oncelog dev: --port, by default 9092"}, []string{"flag of oncelog dev: --port, by default 1"})
	if want := []string{`flag of oncelog dev: --port, by default 9092 (now 1)`}; !slices.Equal(got, want) {
		t.Errorf("missing %q, want %q", got, want)
	}
}

func TestSeries(t *testing.T) {
	got := series("# HELP a b\ngo_threads 5\nkafka_size{topic=\"t\",partition=\"0\"} 7\n\noncelog_ready 1\n")
	if want := []string{"metric kafka_size topic partition", "metric oncelog_ready"}; !slices.Equal(got, want) {
		t.Errorf("series %q, want %q", got, want)
	}
}

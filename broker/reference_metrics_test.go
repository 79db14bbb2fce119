package broker

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/oncelog/oncelog/broker/internal/testutil"
)

// TestReferencePageOfMetrics checks that docs/reference/metrics.md lists all metrics of a broker; -golden rewrites it.
func TestReferencePageOfMetrics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		families, err := registryWithAllSeries(t).Gather()
		if err != nil {
			t.Fatal(err)
		}
		table := "| metric | type | labels | description |\n|---|---|---|---|\n"
		for _, family := range families {
			var labels []string
			for _, label := range family.GetMetric()[0].GetLabel() {
				labels = append(labels, "`"+label.GetName()+"`")
			}
			kind := strings.ToLower(family.GetType().String())
			table += fmt.Sprintf("| `%s` | %s | %s | %s |\n", family.GetName(), kind, strings.Join(labels, ", "), family.GetHelp())
		}
		testutil.CheckPage(t, "../docs/reference/metrics.md", table, *golden)

		// A metric with labels is gathered only after its first use, so the source shows whether one is missing.
		names := regexp.MustCompile(`"((?:kafka|oncelog)_[a-z_]+)"|per(?:Topic|Group)\((?:kafka\+)?"([a-z_]+)"`)
		for _, match := range names.FindAllStringSubmatch(testutil.Source(t, "."), -1) {
			if name := slices.Max(match[1:]); !strings.Contains(table, name) {
				t.Errorf("the metric %s has no series; cause one in registryWithAllSeries", name)
			}
		}
	})
}

// registryWithAllSeries starts a broker, causes a series of each metric, and returns the registry of its metrics.
func registryWithAllSeries(t *testing.T) *prometheus.Registry {
	b, _ := open(t, nil)
	if err := b.EnsureTopic(t.Context(), "orders", 1); err != nil {
		t.Fatal(err)
	}
	synctest.Wait()
	b.metrics.topic("orders")
	b.metrics.request(0, time.Millisecond)
	b.metrics.deadLetterWrite("billing", 1, nil)
	b.metrics.deadLetterWrite("billing", 1, errors.New("no leader"))
	b.metrics.deadLettersLost("billing", 1)
	return b.metrics.registry()
}

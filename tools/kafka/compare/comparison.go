package main

import (
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A comparison runs probes on two brokers.
type comparison struct {
	kafka, oncelog *broker
	only           *regexp.Regexp // selects probes by their ids
	known          map[probeID]difference
	out            io.Writer
	verbose        bool
	names          atomic.Int64
}

// newName returns a name that no probe has used. All names are equally long, so that the sizes of requests are the same in each run.
func (c *comparison) newName() string {
	return fmt.Sprintf("p%04d%06d", startMillis/1000%10_000, c.names.Add(1))
}

// prepare creates the shared topics, and waits for the coordinators.
func (c *comparison) prepare() error {
	name := c.newName()
	for _, b := range []*broker{c.kafka, c.oncelog} {
		err := b.within(name, 0, func(s *session) {
			b.records, b.markers = s.createTopic(name+"-records", 2), s.createTopic(name+"-markers", 2)
			s.do(&kmsg.FindCoordinatorRequest{Version: 1, CoordinatorKey: name})
			s.do(&kmsg.FindCoordinatorRequest{Version: 1, CoordinatorKey: name, CoordinatorType: 1})
			s.acquireRecords()
			s.awaitMetadata()
		})
		if err != nil {
			return fmt.Errorf("preparing the broker at %s: %w", b.address, err)
		}
	}
	return nil
}

// versions returns the versions of t that both brokers support, oldest first.
func (c *comparison) versions(t *template) ([]int16, error) {
	oldest, newest := t.oldest, t.key.Request().MaxVersion()
	if t.key == kmsg.Produce {
		oldest = 3 // both brokers advertise older versions for librdkafka, and refuse them
	}
	for _, b := range []*broker{c.kafka, c.oncelog} {
		var keys []kmsg.ApiVersionsResponseApiKey
		err := b.within("", 0, func(s *session) { keys = must[*kmsg.ApiVersionsResponse](s, kmsg.NewPtrApiVersionsRequest()).ApiKeys })
		if err != nil {
			return nil, err
		}
		i := slices.IndexFunc(keys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == t.key.Int16() })
		if i < 0 {
			return nil, fmt.Errorf("the broker at %s does not support %s", b.address, t.key.Name())
		}
		oldest, newest = max(oldest, keys[i].MinVersion), min(newest, keys[i].MaxVersion)
	}
	var all []int16
	for version := oldest; version <= newest; version++ {
		all = append(all, version)
	}
	return all, nil
}

// versionedFields has, for an API key, the end of the path of a field whose valid values depend on the version of the request.
// Its probes run in every version, and all others only in the oldest and the newest.
var versionedFields = map[kmsg.Key]string{kmsg.Produce: "Attributes", kmsg.ListOffsets: ".Timestamp"}

// generate returns the selected probes of all templates and settings.
func (c *comparison) generate() ([]probe, error) {
	var probes []probe
	if err := c.kafka.within(c.newName(), 0, func(s *session) { probes = settingProbes(s) }); err != nil {
		return nil, err
	}
	for i := range templates {
		t := &templates[i]
		versions, err := c.versions(t)
		if err != nil {
			return nil, err
		}
		for at, version := range versions {
			field, between := versionedFields[t.key], at > 0 && at < len(versions)-1
			if between && field == "" {
				continue
			}
			var found []probe
			if err := c.kafka.within(c.newName(), version, func(s *session) { found = probesOf(t, s) }); err != nil {
				return nil, fmt.Errorf("%v v%d on Kafka: %w", t, version, err)
			}
			probes = append(probes, slices.DeleteFunc(found, func(p probe) bool { return between && !strings.HasSuffix(p.path, field) })...)
		}
	}
	return c.selected(probes), nil
}

func (c *comparison) selected(probes []probe) []probe {
	return slices.DeleteFunc(probes, func(p probe) bool { return !c.only.MatchString(p.id().String()) })
}

// compare runs p on both brokers.
func (c *comparison) compare(p probe) (difference, bool) {
	name, began := c.newName(), time.Now()
	var kafka, oncelog observation
	var both sync.WaitGroup
	both.Go(func() { kafka = p.run(c.kafka, name) })
	both.Go(func() { oncelog = p.run(c.oncelog, name) })
	both.Wait()
	if p.edge.label == unchanged && kafka.err == nil && (kafka.codes == accepted) == p.template.refused {
		kafka.err = fmt.Errorf("the template is wrong, since the result is %s", kafka.codes)
	}
	d, differs := differenceOf(kafka, oncelog, name)
	if c.verbose {
		fmt.Fprintf(c.out, "%.2f s: %v | %s | %s\n", time.Since(began).Seconds(), p.id(), d.kafka, d.oncelog)
	}
	return d, differs
}

// runAll returns the differences of probes, of which up to jobs run concurrently.
func (c *comparison) runAll(probes []probe, jobs int) map[probeID]difference {
	found := map[probeID]difference{}
	var mu sync.Mutex // guards found
	var workers sync.WaitGroup
	queue := make(chan probe)
	for range jobs {
		workers.Go(func() {
			for p := range queue {
				if d, differs := c.compare(p); differs {
					mu.Lock()
					found[p.id()] = d
					mu.Unlock()
				}
			}
		})
	}
	for _, p := range probes {
		queue <- p
	}
	close(queue)
	workers.Wait()
	return found
}

// run returns the differences of probes. The large ones come last and few at a time, so that they cause no timeouts in others.
func (c *comparison) run(probes []probe) map[probeID]difference {
	found := map[probeID]difference{}
	for _, phase := range []struct {
		name          string
		shared, large bool
		jobs          int
	}{{"small", false, false, 24}, {"shared", true, false, 1}, {"large", false, true, 3}} {
		began := time.Now()
		isOther := func(p probe) bool { return p.edge.shared != phase.shared || p.edge.large != phase.large }
		selected := slices.DeleteFunc(slices.Clone(probes), isOther)
		maps.Copy(found, c.runAll(selected, phase.jobs))
		fmt.Fprintf(c.out, "%d %s probes took %.0f s\n", len(selected), phase.name, time.Since(began).Seconds())
	}
	return found
}

// judge prints the differences that are new and the known ones that were not found, and returns an error if there are any.
func (c *comparison) judge(probes int, found map[probeID]difference) error {
	unknown, gone := without(found, c.known), without(c.known, found)
	maps.DeleteFunc(gone, func(id probeID, _ difference) bool { return !c.only.MatchString(id.String()) })
	for _, line := range formatDifferences(unknown) {
		fmt.Fprintln(c.out, "new: ", line)
	}
	for _, line := range formatDifferences(gone) {
		fmt.Fprintln(c.out, "gone:", line)
	}
	fmt.Fprintf(c.out, "%d probes, %d differences, %d of them new\n", probes, len(found), len(unknown))
	if probes == 0 {
		return fmt.Errorf("no probe matches %q", c.only)
	}
	if len(unknown)+len(gone) > 0 {
		return fmt.Errorf("%d differences are new, and %d are gone; a line has Kafka's result, then oncelog's", len(unknown), len(gone))
	}
	return nil
}

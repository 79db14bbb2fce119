//go:build planted && synctests

package sim_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oncelog/oncelog/broker/brokertest/planted"
)

// plantedSeeds bounds how many seeds a bug may need to show.
const plantedSeeds = 150

// TestPlantedBugsAreFound plants one bug after the other and wants the
// simulation to find it, and none where none is planted.
func TestPlantedBugsAreFound(t *testing.T) {
	defer planted.Choose("")
	for _, chosen := range append([]planted.Bug{{Name: "none", Simulated: true}}, planted.Bugs...) {
		if !chosen.Simulated {
			continue
		}
		name, most, none := chosen.Name, uint64(plantedSeeds), chosen.Edits == nil
		planted.Choose(name)
		if none {
			most = 5
		}
		t.Run(name, func(t *testing.T) {
			began := time.Now()
			for seed := uint64(1); seed <= most; seed++ {
				v := simulate(t, planFor(name, seed))
				if len(v.Anomalies) == 0 {
					continue
				}
				var names []string
				for _, a := range v.Anomalies {
					names = append(names, a.Name)
				}
				slices.Sort(names)
				t.Logf("found by seed %d in %v: %s", seed, time.Since(began).Round(time.Millisecond), strings.Join(slices.Compact(names), ", "))
				if none {
					report(t, seed, v)
				}
				return
			}
			if !none {
				t.Errorf("not found in %d seeds", most)
			}
		})
	}
}

// planFor is a plan in which a bug can show: there is what it breaks.
func planFor(name string, seed uint64) plan {
	p := planOf(seed)
	switch name {
	case "none":
		p.shares = seed%2 == 0
		if seed == 5 {
			p.deposeEach()
		}
	case "lock-unending":
		p.shares, p.faults = true, nil
	case "deliveries-forgotten":
		p.shares = true
		p.faults = []fault{{after: 5 * time.Second, kind: killed, node: nodes[seed%3], length: time.Second}}
	case "log-start-forgotten":
		p.tidies = true
	case "duplicate-accepted", "zombie-accepted", "marker-twice":
		p.mishaps = busy
	case "fsync-skipped":
		p.synced = true
		p.faults = append(p.faults, fault{after: time.Second, kind: cutAll, length: time.Second})
	case "fence-ignored":
		p.deposeEach()
	}
	return p
}

// deposeEach cuts off each node in turn, for so long that groups commit at another coordinator, and then asks it for their offsets.
func (p *plan) deposeEach() {
	p.clients = []string{"idempotent-0", "tv2-0", "etl-0", "member-0"}
	p.shares = false
	p.mishaps = busy
	p.faults = nil
	for _, node := range nodes {
		p.faults = append(p.faults, fault{after: 2 * time.Second, kind: cutOff, node: node, length: 10 * time.Second, asked: true})
	}
}

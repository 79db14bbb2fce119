package protocol

import "testing"

func TestTheTopicsOfAnEngine(t *testing.T) {
	for topic, want := range map[string][2]bool{
		"bank-totals-changelog":              {true, false},
		"changelog__bank--orders--default":   {true, false},
		"bank-by-shop-repartition":           {false, true},
		"repartition__bank--orders--by-shop": {false, true},
		"changelog":                          {},
		"orders-retry":                       {},
	} {
		if got := [2]bool{IsChangelog(topic), IsRepartition(topic)}; got != want {
			t.Errorf("%s: changelog and repartition are %v, want %v", topic, got, want)
		}
	}
}

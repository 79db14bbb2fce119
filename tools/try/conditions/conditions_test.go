package conditions

import "testing"

func TestTheWorstTryDecides(t *testing.T) {
	const (
		current = `{"unchecked_hazards": [{}], `
		long    = current + `"effects": [{"lost": 1, "only_long_outages": true}], "transactional_input": {"outcome": "kept"}}`
		weak    = current + `"effects": [{"lost": 1, "conditions": [{"id": "acks-1"}]}],
			"transactional_input": {"outcome": "broken", "aborted": ["a"]}}`
	)
	for want, results := range map[string][]string{
		"": {current + `"effects": [{}]}`, `{"effects": [{}]}`},
		" (loses only in long outages; skips aborted input)": {long},
		" (`acks=1`; processes aborted input)":               {long, weak, weak},
	} {
		var tries []*Set
		for _, result := range results {
			s, err := Read([]byte(result), 0)
			if err != nil {
				t.Fatal(err)
			}
			tries = append(tries, s)
		}
		if got := Describe(tries); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestClientsNeedTheirTable(t *testing.T) {
	if _, err := parseClients("a page without the table"); err == nil {
		t.Error("a page without the table has no failures")
	}
}

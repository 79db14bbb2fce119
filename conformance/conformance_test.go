package conformance

import (
	"flag"
	"os"
	"strings"
	"testing"
)

var (
	brokersFlag = flag.String("brokers", "", "judge the brokers at these addresses (host:port, comma between)")
	remoteFlag  = flag.Bool("yes-this-cluster", false, "judge a target that is not on this machine")
	onlyFlag    = flag.String("only", "", "ids of cases or their beginnings, comma between")
	expectFlag  = flag.String("expect", "", "file of the ids that are known to fail on this target")
	strictFlag  = flag.Bool("strict", false, "a difference in a SHOULD case fails")
)

// flagged returns the conformance suite for the brokers and the cases that the command-line flags select. It skips the
// test without -brokers.
func flagged(t *testing.T) *suite {
	t.Helper()
	if *brokersFlag == "" {
		t.Skip("no target: go test ./conformance -args -brokers host:port")
	}
	config := Config{Brokers: strings.Split(*brokersFlag, ","), AllowRemote: *remoteFlag, Strict: *strictFlag, Destructive: true}
	if *onlyFlag != "" {
		config.Filter = strings.Split(*onlyFlag, ",")
	}
	if *expectFlag != "" {
		file, err := os.Open(*expectFlag)
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		if config.Expect, err = ParseExpect(file); err != nil {
			t.Fatal(err)
		}
	}
	s, err := open(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// check runs one conformance case, and fails or skips t or logs a note according to the case's verdict.
func (s *suite) check(t *testing.T, c Case) {
	r, _ := s.judge(t.Context(), c)
	switch {
	case r.Verdict.bad():
		t.Error("\n" + r.Text(s.config.Brokers))
	case r.Verdict == Skip:
		t.Skip(r.Reason)
	case r.Verdict != Pass:
		t.Log("\n" + r.Text(s.config.Brokers))
	}
}

// The brokers named by -brokers pass each selected conformance case that is not destructive. Each case is a subtest
// named by its id, and as many run concurrently as -parallel allows.
func TestConformance(t *testing.T) {
	s := flagged(t)
	for _, c := range s.cases {
		if c.Destructive {
			continue
		}
		t.Run(c.ID, func(t *testing.T) {
			if !c.Alone { // cases that must run alone finish before the parallel ones start
				t.Parallel()
			}
			s.check(t, c)
		})
	}
}

// The brokers named by -brokers pass the conformance cases that may crash a weak broker, which run one at a time.
func TestDestructive(t *testing.T) {
	s := flagged(t)
	for _, c := range s.cases {
		if c.Destructive {
			t.Run(c.ID, func(t *testing.T) { s.check(t, c) })
		}
	}
}

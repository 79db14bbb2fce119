package main

import (
	"regexp"
	"slices"

	"github.com/oncelog/oncelog/tools/interop/internal/driver"
)

var adviceMode = mode{name: "advice", title: "its own settings"}

// adviceCells returns a cell for each client and misconfiguration.
func adviceCells(clients []driver.Client) (cells []*cell) {
	for _, c := range clients {
		for _, m := range misconfigurations {
			if !c.NewGroups {
				cells = append(cells, &cell{client: c, mode: adviceMode, situation: situation{name: m.name}, misconfiguration: &m})
			}
		}
	}
	return cells
}

// playAdvice runs the misconfigured program. Then it follows the advice of why, and that of a failed test.
func (s *scene) playAdvice() {
	m := s.misconfiguration
	options := m.options[s.client.Name]
	m.play(s, options)
	why, _ := s.oncelog("why")
	failedTest := string(s.get("/api/problems?format=text"))
	s.Note("a failed test prints:\n%s", failedTest)
	s.readLogs()
	planned(m.harm, slices.Contains(s.history.harms(), m.harm))
	s.summary, s.wrong = m.harm, checkAdvice(string(why), failedTest, options, s.replay)
	if len(s.wrong) == 0 {
		s.summary += " → no harm"
	}
}

// replay runs the program with other options and a new broker, and returns its harm.
func (s *scene) replay(options string) (harms []string, err error) {
	again := s.newScene(s.Ctx, s.Pool)
	err = catch(func() {
		s.misconfiguration.play(again, options)
		again.readLogs()
	})
	again.End(true)
	for _, line := range again.Transcript() {
		s.Note("with the advice: %s", line)
	}
	return again.history.harms(), err
}

var adviceLine = regexp.MustCompile(`(?m)^  do .*`)

// checkAdvice follows each piece of advice that changes a setting, and returns a line for each with which the program fails or
// still has harm. Each text must have such a piece, but that of a failed test may have no advice at all.
func checkAdvice(why, failedTest, options string, replay func(options string) (harms []string, err error)) []string {
	c, tried := complaints{source: "the advice"}, map[string]bool{}
	c.require(adviceLine.MatchString(why), "why has no advice")
	for _, text := range []string{why, failedTest} {
		pieces, changes := adviceLine.FindAllString(text, -1), false
		for _, advice := range pieces {
			changed := follow(advice, options)
			if changed == parseConfig(options).String() {
				continue
			}
			if changes = true; !tried[changed] {
				tried[changed] = true
				harms, err := replay(changed)
				c.require(err == nil, "after %q, the program fails with %s: %v", advice, changed, err)
				c.require(err != nil || len(harms) == 0, "after %q, the program has %q with %s", advice, harms, changed)
			}
		}
		c.require(changes || len(pieces) == 0, "%q changes no setting", pieces)
	}
	return c.wrong
}

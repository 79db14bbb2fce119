package main

import (
	"errors"
	"fmt"
)

// needsBothReplicas reports whether c fails on oncelog alone, as "Two replicas" in docs/reference/differences.md describes.
func needsBothReplicas(c cell) bool {
	if c.replicas != 2 || c.outage == "empty" {
		return false
	}
	if c.probe == "read" {
		return c.outage == "killed" && c.role == "leader"
	}
	return c.minInSync == 1
}

// compare returns an error for each difference that is not documented, and for each documented one that was not seen.
func compare(oncelog, kafka results) error {
	var problems []error
	for _, c := range allCells() {
		seen := fmt.Sprintf("%v: oncelog %s, Kafka %s", c, yesOrNo(oncelog[c]), yesOrNo(kafka[c]))
		switch documented := needsBothReplicas(c); {
		case documented && (oncelog[c] || !kafka[c]):
			problems = append(problems, fmt.Errorf("%s, but docs/reference/differences.md says that only Kafka can do this", seen))
		case !documented && oncelog[c] != kafka[c]:
			problems = append(problems, fmt.Errorf("%s, which docs/reference/differences.md does not explain", seen))
		}
	}
	return errors.Join(problems...)
}

func yesOrNo(succeeded bool) string {
	if succeeded {
		return "yes"
	}
	return "no"
}

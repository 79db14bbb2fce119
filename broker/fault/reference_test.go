package fault

import (
	"os"
	"regexp"
	"testing"
)

func TestTheReferenceHasARuleForEachFault(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/faults.md")
	if err != nil {
		t.Fatal(err)
	}
	for act := range kinds {
		row := regexp.MustCompile("(?m)^\\| `" + string(act) + "` \\|.*\\| `(.+)` \\|\\r?$").FindSubmatch(page)
		if row == nil {
			t.Errorf("faults.md has no example of %s", act)
			continue
		}
		rule, err := Parse(string(row[1]))
		if err == nil {
			err = rule.CheckForTest()
		}
		if err != nil || rule.Act != act {
			t.Errorf("the example of %s is %q: %v", act, row[1], err)
		}
	}
}

package check

import (
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/conformance/verify"
)

func TestTheVerdictNamesWhatIsUndecided(t *testing.T) {
	found := []verify.Anomaly{{Name: "share-unaccounted"}}
	for format, want := range map[string]string{
		"table": "anomalies  0\nverdict    passed, but verify could not decide whether records were lost (share-unaccounted)\n",
		"json":  `"undecided"`,
	} {
		for _, undecided := range [][]verify.Anomaly{nil, found} {
			var out strings.Builder
			err := reportVerdict(&cli.App{Out: &out, Format: format}, verify.Verdict{Allowed: found, Undecided: undecided}, nil)
			if err != nil || strings.Contains(out.String(), want) != (undecided != nil) {
				t.Errorf("%s, undecided %v: error %v, printed %q", format, undecided, err, out.String())
			}
		}
	}
}

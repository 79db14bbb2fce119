package schema

import (
	"encoding/json"
	"flag"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var folder = flag.String("folder", "", "a folder with .json files of pairs of schemas, and what Confluent's registry says about them")

// A publicPair is a pair of schemas, with the field names of two public collections: confluentinc/schema-registry and
// doze-dev/doze-kafka.
type publicPair struct {
	Name, Description string
	Old, New          string
	OriginalSchema    json.RawMessage `json:"original_schema"`
	UpdateSchema      json.RawMessage `json:"update_schema"`
	OldFiles          []publicFile    `json:"original_dependencies"`
	NewFiles          []publicFile    `json:"update_dependencies"`
	Compatible        bool
	Backward, Forward string // "yes", "no" or "invalid"

	unvalidated bool // the recorded registry did not check defaults, as with validateNewSchemas=false today
}

type publicFile struct {
	Name, Dependency string
}

// The compatibility verdicts for at least 99% of the schema pairs in the -folder directory match those that public
// collections have recorded from Confluent's registry. The files are not part of the project, and the test is skipped
// without them.
func TestPublicAnswers(t *testing.T) {
	if *folder == "" {
		t.Skip("needs -folder, a directory with public responses; see make stress in tools/README.md")
	}
	total, same := 0, 0
	err := filepath.WalkDir(*folder, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".json" {
			return err
		}
		kind, pairs := readPairs(t, path)
		for _, one := range pairs {
			total++
			backward, forward := verdicts(kind, one)
			if backward == one.Backward && (one.Forward == "" || forward == one.Forward) {
				same++
				continue
			}
			t.Logf("%s: %s%s: got %s and %s, want %s and %s", filepath.Base(path), one.Name, one.Description,
				backward, forward, one.Backward, one.Forward)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%d of %d verdicts are the same", same, total)
	if total == 0 || same*100 < total*99 {
		t.Error("at least 99 of 100 must be the same")
	}
}

// readPairs reads a JSON file from one of two public collections of compatibility test cases, and returns the schema
// kind and the schema pairs with their expected verdicts.
func readPairs(t *testing.T, path string) (Kind, []publicPair) {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var recorded struct {
		Type  Kind
		Cases []publicPair
	}
	if json.Unmarshal(data, &recorded) == nil {
		for i := range recorded.Cases {
			recorded.Cases[i].unvalidated = true
		}
		return recorded.Type, recorded.Cases
	}
	data = regexp.MustCompile(`,(\s*[}\]])`).ReplaceAll(data, []byte("$1")) // Confluent's files have commas at the end of lists
	var pairs []publicPair
	if err := json.Unmarshal(data, &pairs); err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	kind := JSON
	for i := range pairs {
		one := &pairs[i]
		one.Old, one.New = string(one.OriginalSchema), string(one.UpdateSchema)
		if strings.Contains(path, "protobuf") {
			kind = Protobuf
			one.Old, one.New = unquoted(t, one.OriginalSchema), unquoted(t, one.UpdateSchema)
		}
		one.Backward = map[bool]string{true: "yes", false: "no"}[one.Compatible]
	}
	return kind, pairs
}

func unquoted(t *testing.T, text []byte) (found string) {
	t.Helper()
	if err := json.Unmarshal(text, &found); err != nil {
		t.Fatal(err)
	}
	return found
}

func verdicts(kind Kind, one publicPair) (backward, forward string) {
	read := func(text string, files []publicFile) *Schema {
		var references []Named
		for _, file := range files {
			references = append(references, Named{file.Name, file.Dependency})
		}
		s, err := parse(kind, text, references, !one.unvalidated)
		if err != nil {
			return nil
		}
		return s
	}
	old, next := read(one.Old, one.OldFiles), read(one.New, one.NewFiles)
	if old == nil || next == nil {
		return "invalid", "invalid"
	}
	verdict := map[bool]string{true: "yes", false: "no"}
	return verdict[len(Backward(next, old)) == 0], verdict[len(Backward(old, next)) == 0]
}

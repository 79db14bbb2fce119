package jsonschema

import (
	"encoding/json"
	"flag"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

var suite = flag.String("suite", "", "a checkout of json-schema-org/JSON-Schema-Test-Suite")

// For each draft, validation gives the expected verdict in at least 99% of the required tests of the official JSON
// Schema Test Suite. The files are not part of the project, and the test is skipped without -suite.
func TestOfficialSuite(t *testing.T) {
	if *suite == "" {
		t.Skip("needs -suite, a checkout of the official tests of JSON Schema; see make stress in tools/README.md")
	}
	for directory, draft := range map[string]string{
		"draft4": "draft-04", "draft6": "draft-06", "draft7": "draft-07", "draft2019-09": "draft/2019-09", "draft2020-12": "draft/2020-12",
	} {
		files, err := filepath.Glob(filepath.Join(*suite, "tests", directory, "*.json"))
		if err != nil {
			t.Fatal(err)
		}
		remotes := readRemotes(t, directory)
		total, same := 0, 0
		for _, file := range files {
			ran, agreed := runSuiteFile(t, file, "https://json-schema.org/"+draft+"/schema", remotes)
			total += ran
			same += agreed
		}
		t.Logf("%s: %d of %d verdicts are the same", directory, same, total)
		if total == 0 || same*100 < total*99 {
			t.Errorf("%s: at least 99 of 100 must be the same", directory)
		}
	}
}

// readRemotes returns the texts of the schemas that a draft's tests in the official JSON Schema Test Suite refer to, keyed by URL.
func readRemotes(t *testing.T, draft string) map[string]string {
	remotes := map[string]string{}
	files := os.DirFS(filepath.Join(*suite, "remotes"))
	err := fs.WalkDir(files, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || strings.HasPrefix(path, "v1") || strings.HasPrefix(path, "draft") && !strings.HasPrefix(path, draft) {
			return err
		}
		text, err := fs.ReadFile(files, path)
		remotes["http://localhost:1234/"+path] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return remotes
}

func runSuiteFile(t *testing.T, file, draft string, remotes map[string]string) (total, same int) {
	var groups []struct {
		Description string
		Schema      json.RawMessage
		Tests       []struct {
			Description string
			Data        json.RawMessage
			Valid       bool
		}
	}
	text, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(text, &groups)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, group := range groups {
		text := string(group.Schema)
		if strings.HasPrefix(text, "{") && text != "{}" {
			text = `{"$schema":"` + draft + `",` + text[1:] // the schema's own $schema comes later, and takes precedence
		}
		s, mistake := Parse(text, remotes)
		for _, test := range group.Tests {
			err := mistake
			if err == nil {
				_, err = s.Encode(test.Data)
			}
			total++
			if mistake == nil && (err == nil) == test.Valid {
				same++
				continue
			}
			t.Logf("%s: %s: %s: got %v", strings.TrimPrefix(file, *suite), group.Description, test.Description, err)
		}
	}
	return total, same
}

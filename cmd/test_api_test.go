package cmd_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The columns of the tables in docs/reference/testing.md.
var languages = []string{"Python", "JavaScript", "Java", "Go"}

var (
	codeSpan  = regexp.MustCompile("`([^`]+)`")
	arguments = regexp.MustCompile(`\([^()]*\)`)
	callChain = regexp.MustCompile(`^\w+(\.\w+)+$`)
)

// declaredAPI returns the public functions, methods and attributes of the test packages, such as "Python kafka.send".
func declaredAPI(t *testing.T) (api []string) {
	t.Helper()
	const (
		python = "tools/packages/pypi/oncelog/"
		java   = "tools/packages/maven/junit/src/main/java/io/github/oncelog/"
	)
	add := func(prefix, source, pattern string) {
		names := regexp.MustCompile("(?m)"+pattern).FindAllStringSubmatch(source, -1)
		if len(names) == 0 {
			t.Fatalf("%s: no declaration matches %s", prefix, pattern)
		}
		for _, name := range names {
			api = append(api, prefix+"."+name[1])
		}
	}
	module := readFile(t, python+"__init__.py")
	add("Python oncelog", module+readFile(t, python+"_send.py"), `^(?:def|class) (`+exportsOf(module)+`)\b`)
	add("Python kafka", block(module, "class Broker:"), `^    (?:def )?([a-z]\w*)[(:]`)
	index := readFile(t, "tools/packages/npm/index.ts")
	add("JavaScript oncelog", index, `^export (?:async )?(?:function|const) (\w+)`)
	add("JavaScript kafka", block(index, "export interface Broker {"), `^  (?:readonly )?(\w+)[(:<?]`)
	add("Java kafka", readFile(t, java+"Broker.java"), `^    public [^(=]* (\w+)\(`)
	add("Java NewRecord", readFile(t, java+"NewRecord.java"), `^    public [^(=]* (\w+)\(`)
	var brokertest strings.Builder
	for _, name := range filesBelow(t, "broker/brokertest", ".go") {
		if strings.Count(name, "/") == 2 && !strings.HasSuffix(name, "_test.go") {
			brokertest.WriteString(readFile(t, name))
		}
	}
	add("Go brokertest", brokertest.String(), `^func ([A-Z]\w*)`)
	add("Go server", brokertest.String(), `^func \(\w+ \*?Server\) ([A-Z]\w*)`)
	add("Go cluster", brokertest.String(), `^func \(\w+ \*?Cluster\) ([A-Z]\w*)`)
	return api
}

// exportsOf returns a pattern for the names in __all__ of a Python module, without the types that users only receive.
func exportsOf(module string) string {
	_, list, _ := strings.Cut(module, "__all__ = [")
	list, _, _ = strings.Cut(list, "]")
	names := regexp.MustCompile(`\w+`).FindAllString(list, -1)
	return strings.Join(slices.DeleteFunc(names, func(name string) bool { return name == "Broker" || name == "Record" }), "|")
}

// block returns the indented lines after the line head.
func block(source, head string) string {
	_, rest, _ := strings.Cut(source, head+"\n")
	return regexp.MustCompile(`^(?:(?: .*)?\n)*`).FindString(rest)
}

// documentedAPI returns the calls in the tables of page that have a column for each language, in the form of declaredAPI.
func documentedAPI(page string) (api []string) {
	inTable := false
	for line := range strings.Lines(page) {
		cells := strings.Split(strings.TrimSpace(line), "|")
		inTable = len(cells) == len(languages)+3 && (inTable || strings.Contains(line, strings.Join(languages, " | ")))
		for i := 0; inTable && i < len(languages); i++ {
			for _, span := range codeSpan.FindAllStringSubmatch(cells[i+2], -1) {
				api = append(api, callsIn(languages[i], span[1])...)
			}
		}
	}
	return api
}

// callsIn returns the calls in code such as NewRecord.of("a").key("k"). In Go, kafka stands for a server and a cluster.
func callsIn(language, code string) (calls []string) {
	chain := callChain.FindString(arguments.ReplaceAllString(code, ""))
	names := strings.Split(chain, ".")
	receivers := names[:1]
	if language == "Go" && names[0] == "kafka" {
		receivers = []string{"server", "cluster"}
	}
	for _, receiver := range receivers {
		for _, name := range names[1:] {
			calls = append(calls, fmt.Sprintf("%s %s.%s", language, receiver, name))
		}
	}
	return calls
}

// apiDifferences returns the declarations that page lacks, and its calls that are not declared.
func apiDifferences(page string, declared []string) (differences []string) {
	documented := documentedAPI(page)
	for _, name := range declared {
		if !slices.Contains(documented, name) {
			differences = append(differences, name+" is missing")
		}
	}
	for _, name := range documented {
		if !slices.Contains(declared, name) {
			differences = append(differences, name+" does not exist")
		}
	}
	slices.Sort(differences)
	return slices.Compact(differences)
}

func TestReferenceListsTheTestAPI(t *testing.T) {
	for _, difference := range apiDifferences(readFile(t, "docs/reference/testing.md"), declaredAPI(t)) {
		t.Errorf("docs/reference/testing.md: %s", difference)
	}
}

func TestMistakesInTheTestAPIAreFound(t *testing.T) {
	page := strings.NewReplacer(
		"kafka.wait_for_transaction(", "kafka.await_transaction(",
		"| `kafka.log()` | `kafka.log()` |", "| | `kafka.log()` |",
		".keyJson(json)", "",
		"server.Clock(", "kafka.Clock(",
	).Replace(readFile(t, "docs/reference/testing.md"))
	want := []string{
		"Go cluster.Clock does not exist",
		"Java NewRecord.keyJson is missing",
		"JavaScript kafka.log is missing",
		"Python kafka.await_transaction does not exist",
		"Python kafka.wait_for_transaction is missing",
	}
	if got := apiDifferences(page, declaredAPI(t)); !slices.Equal(got, want) {
		t.Errorf("found %q, want %q", got, want)
	}
}

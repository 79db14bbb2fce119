// Package cmd_test checks rules that apply to the whole tree. It parses the files itself, because the cached result of
// a test that runs `go list` would hide a new violation.
package cmd_test

import (
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "github.com/oncelog/oncelog"

// layers lists, for each part of the module, the parts that it may import. A package belongs to the longest key that is
// a prefix of its path.
var layers = map[string][]string{
	"internal/freeport":       {"internal/oserr"},
	"internal/textfile":       {},
	"internal/lazy":           {},
	"internal":                {},
	"internal/oserr":          {},
	"internal/procgroup":      {},
	"protocol/acl":            {},
	"internal/budget":         {},
	"internal/iomutex":        {"internal/iomutex"},
	"protocol":                {"protocol"},
	"internal/strictmode":     {"internal/strictmode"},
	"internal/consolefile":    {"internal/consolefile"},
	"internal/notes":          {"protocol"},
	"internal/transient":      {"internal/sleep"},
	"internal/phrase":         {"internal/spelling"},
	"internal/checkers":       {"internal/lazy"},
	"internal/library":        {"internal/lazy"},
	"log":                     {"protocol/record", "protocol/event", "internal/lazy", "internal/iomutex", "log"},
	"replication/transport":   {"protocol", "replication/transport"},
	"replication/shard":       {"protocol/record", "protocol/event", "internal/iomutex", "log", "replication", "replication/shard"},
	"replication/cluster":     {"protocol/record", "protocol/acl", "log", "replication", "replication/shard", "replication/cluster"},
	"txn":                     {"protocol", "log", "replication", "txn"},
	"broker/group":            {"protocol", "log", "replication", "broker/group", "internal/fetching"},
	"broker/internal":         {},
	"protocol/logfetch":       {"protocol/record", "internal/fetching"},
	"testkit/search": {"protocol", "protocol/logfetch", "testkit/search"},
	"broker/group/consumer":   {},
	"broker/share/delivery":   {},
	"broker":                  {"protocol", "log", "replication", "txn", "broker"},
	"broker/rig":              {"protocol", "log", "replication", "txn", "broker", "internal/latency"},
	"broker/share/store":      {"protocol", "replication/shard", "broker/share"},
	"internal/auth":           {"internal/lazy", "internal/textfile"},
	"broker/registry":         {"protocol/record", "protocol/event", "internal/iomutex", "internal/lazy", "broker/registry"},
	"broker/registry/store":   {"protocol/record", "replication/shard"},
	"internal/schema":         {"internal/lazy", "internal/schema"},
	"broker/fault":            {"protocol", "internal/commits", "broker/internal/decision"},
	// it is a client of any broker; brokertest is for tests
	"testkit/console": {
		"protocol", "testkit/logread", "testkit/search", "internal/fetching", "broker/fault", "testkit/console",
		"broker/brokertest", "internal/wire", "internal/sharegroup", "internal/leaders",
	},
	"broker/proxy": {
		"protocol", "broker/fault", "internal/commits", "protocol/connfail", "broker/proxy", "internal/wire",
		"broker/internal/decision", "protocol/logfetch", "broker/internal/certname", "broker/internal/hostport",
	},
	"broker/brokertest/sim": { // tests only
		"protocol", "log", "replication", "broker", "conformance/verify", "internal/sharegroup", "internal/clientstyle",
	},
	"cmd":      {"protocol", "log", "replication", "txn", "broker", "conformance", "cmd", "internal"},
	"examples": {"broker"},

	"replication": {"protocol/record", "protocol/event", "internal/lease", "protocol/memnet", "internal/iomutex", "log", "replication"},
	"conformance": {
		"internal/freeport", "internal/lazy", "internal/textfile", "internal/sleep", "internal/iomutex", "internal/oserr", "internal/procgroup",
		"conformance", "internal/latency", "internal/clientstyle", "internal/restarts",
	},

	// The parts of oncelog try that start nothing. None imports the package that performs the runs.
	"cmd/oncelog/internal/try/story": {"protocol", "broker/fault"},
	"cmd/oncelog/internal/try/match": {"internal/lazy", "cmd/oncelog/internal/try/story"},
	"cmd/oncelog/internal/try/judge": {
		"protocol", "broker/fault", "cmd/oncelog/internal/try/story", "cmd/oncelog/internal/try/match",
		"cmd/oncelog/internal/try/internal/values",
	},
	"cmd/oncelog/internal/try/config": {
		"internal/lazy", "cmd/oncelog/internal/login", "cmd/oncelog/internal/try/match", "cmd/oncelog/internal/try/internal/address",
	},
	"cmd/oncelog/internal/try/plan": {
		"cmd/oncelog/internal/try/story", "cmd/oncelog/internal/try/match", "cmd/oncelog/internal/try/judge", "cmd/oncelog/internal/try/config",
	},
	"cmd/oncelog/internal/try/verdict": slices.Concat(belowVerdict, []string{"protocol", "testkit/console", "broker/why"}),
	"cmd/oncelog/internal/try/report": slices.Concat(belowVerdict,
		[]string{"protocol", "testkit/console", "broker/fault", "conformance", "broker/why", "cmd/oncelog/internal/try/verdict"}),

	// The analysis behind oncelog why.
	"testkit/internal/history":  {"protocol", "txn", "broker/fault", "testkit/internal/history"},
	"broker/internal/decision":  {"protocol", "internal/commits"},
	"testkit/internal/progress": {"protocol", "testkit/logread", "internal/fetching"},
	"testkit/internal/diagnosis": {
		"broker/fault", "broker/internal/decision",
		"protocol", "testkit/logread", "internal/fetching", "testkit/internal/history", "testkit/internal/progress",
		"testkit/internal/readers", "testkit/internal/account", "protocol/connfail", "internal/leaders",
	},
	"testkit/internal/account": {"protocol", "testkit/logread", "testkit/internal/history", "testkit/internal/readers"},

	"testkit/internal/readers": {"protocol", "testkit/logread", "testkit/internal/history"},
	"testkit/explain": {
		"protocol", "replication", "txn", "testkit/await", "testkit/console", "broker/fault", "testkit/logread", "broker/internal",
		"internal/leaders",
	},

	"broker/internal/inject":  {"protocol", "broker"},
	"broker/share/deadletter": {"protocol/record", "log"},

	// The parts of a broker. None imports package broker, or a part that is listed after it.
	"broker/internal/certname":  {"broker/internal/hostport", "internal/auth"}, // auth is for its tests
	"protocol/connfail":         {"protocol"},
	"broker/internal/kafkaerr":  {"protocol"},
	"broker/internal/testutil":  {"protocol"},
	"internal/testing/readtest": {},
	"broker/internal/settings":  slices.Concat(belowParts, []string{"replication", "broker/internal/quota", "broker/share", "broker/group/consumer"}),
	"broker/internal/access":    slices.Concat(belowParts, []string{"broker/internal/settings"}),
	"broker/internal/server":    slices.Concat(belowParts, []string{"broker/internal/settings", "protocol/connfail", "broker/internal/quota"}),
	"broker/internal/membership": slices.Concat(belowParts, []string{
		"replication", "broker/internal/certproof", "broker/internal/settings", "broker/internal/access", "broker/internal/server",
	}),
}

// belowParts lists what all parts of a broker may import.
var belowParts = []string{
	"protocol", "log", "replication/cluster", "internal/auth", "broker/internal/kafkaerr", "broker/internal/hostport",
	"broker/internal/certname",
}

// commandPackages lists the packages below cmd/oncelog/internal that make up the command line, each with those of them
// that it may import. Apart from them, only package program and the end-to-end tests may import one.
var commandPackages = map[string][]string{
	"cli":     {},
	"admin":   {"cli"},
	"logdump": {"cli"},
	"records": {"cli"},
	"scripts": {"cli"},
	"serve":   {"cli", "admin"},
	"control": {"cli", "serve"},
	"check":   {"cli", "admin", "logdump", "serve"},
	"trydemo": {"cli", "records"},
}

// belowVerdict lists the parts of oncelog try that a verdict is made from.
var belowVerdict = []string{
	"cmd/oncelog/internal/try/story", "cmd/oncelog/internal/try/judge", "cmd/oncelog/internal/try/config", "cmd/oncelog/internal/try/plan",
}

// forTests lists the additional imports allowed in the tests of a part.
var forTests = map[string][]string{
	"testkit/internal/diagnosis": {"testkit/await", "broker/brokertest", "testkit/internal/diagnosis"},

	"broker/internal/settings": {"broker/internal/testutil"},
	"broker/internal/server":   {"broker/internal/testutil"},
	"testkit/explain":          {"broker", "internal/sharegroup"},

	"log":                     {"internal/testing/scenario"},
	"replication":             {"internal/testing/planted"}, // it imports nothing of the project
	"broker/proxy":            {"broker", "log/vfs"},
	"testkit/console":         {"broker/proxy"},
	"conformance":             {"broker/brokertest"}, // for the examples
	"testkit/search": {"broker/brokertest", "broker/fault", "broker/proxy", "internal/testing/readtest"},
	"broker/group/consumer":   {"internal/testing/scenario"},
	"broker/share/delivery":   {"protocol"},
	"broker/registry":         {"internal/testing/scenario", "replication/shard/shardtest"},
}

// clients lists the parts that connect to brokers as Kafka clients.
var clients = []string{
	"conformance", "cmd", "testkit/console", "testkit/logread", "testkit/search", "testkit/fixture", "testkit/await", "broker/brokertest",
	"protocol/logfetch", "testkit/explain", "broker/why", "testkit/internal/progress", "testkit/internal/diagnosis",
	"internal/testing/readtest", "internal/leaders", "internal/strictmode/unready",
}

// banned lists imports that only the named parts may have.
var banned = map[string][]string{
	"github.com/hashicorp/raft":           {"replication"},
	"go.etcd.io/bbolt":                    {"replication/cluster", "cmd/oncelog/internal/demo"}, // a demo keeps offsets in it
	"log":                                 nil,
	"html/template":                       nil, // both template packages keep all methods of all types in the binary, which bloats a broker
	"text/template":                       nil,
	"github.com/twmb/franz-go/pkg/kgo":    clients,
	"github.com/twmb/franz-go/pkg/kadm":   clients,
	"github.com/prometheus/client_golang": {"broker", "cmd"},
	"github.com/spf13/cobra":              {"cmd"},
}

type importing struct {
	file string // relative to the root, with slashes
	path string // the imported path
	test bool
}

// files returns the files of the tree that have one of the extensions, as slash paths relative to the root. It skips
// the tools directory, which is a separate module.
func files(t *testing.T, extensions ...string) []string {
	t.Helper()
	return filesBelow(t, ".", extensions...)
}

// filesBelow returns the repository's files below dir that have one of the extensions, as slash paths relative to the
// root. It skips build output, node_modules, hidden directories and, unless it is dir, tools. It fails the test if it
// finds none.
func filesBelow(t *testing.T, dir string, extensions ...string) (names []string) {
	t.Helper()
	skipped := []string{"tools", "out", "dist"}
	err := fs.WalkDir(os.DirFS(".."), dir, func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case name == dir:
			return nil
		case d.IsDir() && (slices.Contains(skipped, name) || d.Name() == "node_modules" || strings.HasPrefix(d.Name(), ".")):
			return fs.SkipDir
		case !d.IsDir() && slices.Contains(extensions, path.Ext(name)):
			names = append(names, name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(names) == 0 {
		t.Fatal("no files found: the test looks in the wrong folder")
	}
	return names
}

// imports returns the imports of every Go file in the tree, except those of the example programs, which are separate modules.
func imports(t *testing.T) []importing {
	t.Helper()
	var all []importing
	for _, name := range files(t, ".go") {
		if under(name, "examples/frameworks") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join("..", filepath.FromSlash(name)), nil, parser.ImportsOnly)
		if err != nil {
			t.Fatal(err)
		}
		for _, spec := range file.Imports {
			imported, err := strconv.Unquote(spec.Path.Value)
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, importing{file: name, path: imported, test: strings.HasSuffix(name, "_test.go")})
		}
	}
	return all
}

// under reports whether the slash path name equals prefix or lies below it.
func under(name, prefix string) bool {
	return name == prefix || strings.HasPrefix(name, prefix+"/")
}

// part returns the architectural layer of the package in dir: the longest key of layers that dir equals or lies below.
// It returns false if there is none.
func part(dir string) (string, bool) {
	best := ""
	for name := range layers {
		if under(dir, name) && len(name) > len(best) {
			best = name
		}
	}
	return best, best != ""
}

func TestImportsPointDown(t *testing.T) {
	for _, i := range imports(t) {
		target, ours := strings.CutPrefix(i.path, module+"/")
		if !ours {
			continue
		}
		dir := path.Dir(i.file)
		from, known := part(dir)
		if !known {
			t.Errorf("%s: folder %s is in no layer; add it to layers", i.file, dir)
			continue
		}
		if !keepsOrderOfCommands(dir, target) {
			t.Errorf("%s imports %s, which commandPackages does not allow", i.file, target)
		}
		isShared := slices.Contains([]string{"internal/library", "internal/hangup", "internal/notes", "internal/consolefile"}, target) ||
			under(target, "internal/strictmode") || target == "internal/ownclient" || target == "internal/transient"
		isForTests := target == "internal/testing/testseed" || target == "internal/testing/sweep"
		if i.test && isForTests || isShared && (under(dir, "broker") || under(dir, "cmd")) {
			continue
		}
		if target == "internal/memory" && (under(dir, "replication") || under(dir, "broker")) { // it imports nothing
			continue
		}
		if target == "internal/printed" && (under(dir, "conformance") || under(dir, "cmd")) { // it imports nothing
			continue
		}
		if target == "internal/checkers" && (under(dir, "conformance") || under(dir, "broker")) { // it has only names
			continue
		}
		if slices.Contains([]string{"internal/manual", "internal/shell", "internal/phrase", "internal/apiname"}, target) { // for any message
			continue
		}
		if !allowed(layers[from], dir, target) && !(i.test && allowed(forTests[from], dir, target)) {
			t.Errorf("%s imports %s; %s may import only %s", i.file, target, from, strings.Join(layers[from], ", "))
		}
	}
}

// Several layers import the packages below internal, so no entry of layers may let these import more than the lowest layer.
func TestSharedPackagesImportOnlyTheLowestLayer(t *testing.T) {
	for _, i := range imports(t) {
		target, ours := strings.CutPrefix(i.path, module+"/")
		if ours && under(i.file, "internal") && !under(target, "internal") && !under(target, "protocol") {
			t.Errorf("%s imports %s; pass plain values instead", i.file, target)
		}
	}
}

// allowed reports whether the package in dir may import target, given the allowed prefixes in may. In addition, txn and
// broker/group never import each other, and replication never imports its shard and cluster packages.
func allowed(may []string, dir, target string) bool {
	if under(dir, "txn") && under(target, "broker") || under(dir, "broker/group") && under(target, "txn") {
		return false
	}
	if dir == "replication" && (under(target, "replication/shard") || under(target, "replication/cluster")) {
		return false
	}
	for _, prefix := range may {
		if under(target, prefix) {
			return true
		}
	}
	return false
}

// keepsOrderOfCommands reports whether commandPackages lets the package in dir import target.
func keepsOrderOfCommands(dir, target string) bool {
	const internal = "cmd/oncelog/internal/"
	from, to := strings.TrimPrefix(dir, internal), strings.TrimPrefix(target, internal)
	_, guarded := commandPackages[to]
	return !guarded || from == "program" || dir == "cmd/oncelog/e2e" || dir == target || slices.Contains(commandPackages[from], to)
}

func TestImportsAgainstTheOrderOfCommandsAreRefused(t *testing.T) {
	for from, to := range map[string]string{
		"internal/cli":     "internal/admin",
		"internal/admin":   "internal/serve",
		"internal/records": "internal/admin",
		"internal/tempdir": "internal/cli",
		"internal/try":     "internal/cli",
	} {
		if keepsOrderOfCommands("cmd/oncelog/"+from, "cmd/oncelog/"+to) {
			t.Errorf("%s may import %s", from, to)
		}
	}
}

func TestPartsOfTheBrokerCannotImportItOrLaterParts(t *testing.T) {
	order := []string{"broker/internal/settings", "broker/internal/access", "broker/internal/server", "broker/internal/membership", "broker"}
	for i, dir := range order {
		from, _ := part(dir)
		for _, later := range order[i+1:] {
			if allowed(slices.Concat(layers[from], forTests[from]), dir, later) {
				t.Errorf("%s may import %s", dir, later)
			}
		}
	}
}

func TestRules(t *testing.T) {
	for _, i := range imports(t) {
		for prefix, may := range banned {
			if prefix == "log" && i.path != "log" || !under(i.path, prefix) {
				continue
			}
			if i.test && prefix != "log" {
				continue
			}
			ok := false
			for _, place := range may {
				ok = ok || under(path.Dir(i.file), place)
			}
			if !ok {
				t.Errorf("%s imports %s; only %v may", i.file, i.path, may)
			}
		}
	}
}

// Every Go file one or two directories below the repository's root lies in a directory listed in layers, or in tools or
// build output. A new package must go into one of the layers.
func TestTopLevelHasNoOtherPackages(t *testing.T) {
	for _, pattern := range []string{"../*/*.go", "../*/*/*.go"} {
		files, err := filepath.Glob(pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			top := strings.Split(filepath.ToSlash(file), "/")[1]
			if _, isLayer := layers[top]; !isLayer && !slices.Contains([]string{"tools", "bin", "out", "dist"}, top) {
				t.Errorf("%s is in no layer", file)
			}
		}
	}
}

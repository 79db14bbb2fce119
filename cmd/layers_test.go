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

// layers lists the top-level directories, lowest first. A package imports only its own layer and lower ones.
var layers = []string{"internal", "protocol", "log", "replication", "txn", "broker", "testkit", "cmd"}

// brokerParts lists the parts of a broker, lowest first. None imports a later one.
var brokerParts = []string{
	"broker/internal/settings", "broker/internal/access", "broker/internal/server", "broker/internal/membership", "broker",
}

// brokerInternals lists the packages of internal with which oncelog's broker extends the protocol. The conformance
// suite must not use them, because it judges any broker.
var brokerInternals = []string{"internal/fetching", "internal/traffic"}

// testImports lists the packages whose tests need one more directory than their layer allows.
var testImports = map[string]string{
	"broker":                "testkit/explain",    // reads the coordinators' records back
	"broker/brokertest/sim": "conformance/verify", // checks the simulated clients' history
	"conformance":           "broker/brokertest",  // the examples need a broker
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

// clients lists the parts that connect to brokers as Kafka clients.
var clients = []string{
	"conformance", "cmd", "testkit", "broker/brokertest", "protocol/logfetch",
	"internal/testing/readtest", "internal/leaders", "internal/members", "internal/sharegroup", "internal/strictmode/unready",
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

// layerOf returns the position of a package's directory in layers, or -1.
func layerOf(dir string) int {
	return slices.IndexFunc(layers, func(layer string) bool { return under(dir, layer) })
}

// keepsLayers reports whether the package in dir may import target.
func keepsLayers(dir, target string) bool {
	switch {
	case under(dir, "conformance"):
		return under(target, "conformance") || under(target, "internal") && !slices.Contains(brokerInternals, target)
	case under(target, "conformance"):
		return under(dir, "cmd")
	case under(dir, "examples"):
		return under(target, "broker")
	case under(dir, "broker/brokertest"): // users import it by this path, but it belongs to testkit
		dir = "testkit"
	}
	return layerOf(target) >= 0 && layerOf(target) <= layerOf(dir)
}

// keepsOrderOfBroker reports whether the order of the broker's parts lets the package in dir import target.
func keepsOrderOfBroker(dir, target string) bool {
	if under(dir, "broker/group") && under(target, "txn") {
		return false
	}
	from := slices.Index(brokerParts, dir)
	return from < 0 || slices.Index(brokerParts, target) <= from
}

func TestImportsPointDown(t *testing.T) {
	for _, i := range imports(t) {
		target, ours := strings.CutPrefix(i.path, module+"/")
		dir := path.Dir(i.file)
		switch {
		case !ours, i.test && testImports[dir] == target:
		case !keepsLayers(dir, target):
			t.Errorf("%s imports %s, against the layers in ARCHITECTURE.md", i.file, target)
		case !keepsOrderOfBroker(dir, target):
			t.Errorf("%s imports %s, against the order of the broker's parts", i.file, target)
		case !keepsOrderOfCommands(dir, target):
			t.Errorf("%s imports %s, which commandPackages does not allow", i.file, target)
		}
	}
}

func TestImportsAgainstTheLayersAreRefused(t *testing.T) {
	for _, pair := range [][2]string{
		{"internal/phrase", "protocol"}, {"protocol/event", "log"}, {"log", "replication"}, {"replication/shard", "txn"},
		{"txn", "broker/group"}, {"broker", "testkit/explain"}, {"broker/proxy", "testkit/await"}, {"broker/brokertest", "cmd/oncelog"},
		{"testkit/console", "conformance"}, {"conformance/verify", "protocol"}, {"conformance", "internal/fetching"},
		{"conformance", "internal/traffic"}, {"examples/gotest", "testkit/await"}, {"broker", "examples/gotest"}, {"new", "internal/lazy"},
	} {
		if keepsLayers(pair[0], pair[1]) {
			t.Errorf("%s may import %s", pair[0], pair[1])
		}
	}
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
	for i, dir := range brokerParts {
		for _, later := range brokerParts[i+1:] {
			if keepsOrderOfBroker(dir, later) {
				t.Errorf("%s may import %s", dir, later)
			}
		}
	}
	if keepsOrderOfBroker("broker/group/consumer", "txn") {
		t.Error("the group coordinator may import that of transactions")
	}
}

func TestRules(t *testing.T) {
	for _, i := range imports(t) {
		for prefix, may := range banned {
			if prefix == "log" && i.path != "log" || !under(i.path, prefix) {
				continue
			}
			if i.test && prefix != "log" || under(i.file, "examples/eachfault") { // those are services as users write them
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

// Every Go file one or two directories below the repository's root lies in a layer, in the suite, the examples or
// the tools, or in build output. A new package must go into one of the layers.
func TestTopLevelHasNoOtherPackages(t *testing.T) {
	for _, pattern := range []string{"../*/*.go", "../*/*/*.go"} {
		files, err := filepath.Glob(pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			top := strings.Split(filepath.ToSlash(file), "/")[1]
			if layerOf(top) < 0 && !slices.Contains([]string{"conformance", "examples", "tools", "bin", "out", "dist"}, top) {
				t.Errorf("%s is in no layer", file)
			}
		}
	}
}

// importChain returns a shortest chain of imports, outside of tests, that leads from one of our packages to another, or nil.
func importChain(all []importing, from, to string) []string {
	seen := map[string]bool{from: true}
	for chains := [][]string{{from}}; len(chains) > 0; chains = chains[1:] {
		last := chains[0][len(chains[0])-1]
		if last == to {
			return chains[0]
		}
		for _, i := range all {
			target, ours := strings.CutPrefix(i.path, module+"/")
			if ours && !i.test && !seen[target] && path.Dir(i.file) == last {
				seen[target] = true
				chains = append(chains, append(slices.Clone(chains[0]), target))
			}
		}
	}
	return nil
}

// The first test of each user compiles all that brokertest imports.
func TestBrokertestLeavesOutTheConsole(t *testing.T) {
	all := imports(t)
	for _, useless := range []string{"testkit/console", "testkit/console/page", "testkit/search"} {
		if chain := importChain(all, "broker/brokertest", useless); chain != nil {
			t.Error(strings.Join(chain, " imports "))
		}
		if importChain(all, "cmd/oncelog", useless) == nil {
			t.Errorf("the test does not find that the program has %s", useless)
		}
	}
}

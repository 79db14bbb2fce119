// Package cmd_test holds what is true of the whole tree. It parses the files
// itself: a test that asks `go list` is cached past a violation.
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

// layers lists, for each part of the house, what of the house it may import.
// A part is the longest prefix here that a package's path begins with.
var layers = map[string][]string{
	"protocol/freeport":        {},
	"protocol/textfile":        {},
	"protocol/lazy":            {},
	"protocol/acl":             {},
	"protocol/budget":          {},
	"protocol/iomutex":         {"protocol/iomutex"},
	"protocol":                 {"protocol"},
	"log":                      {"protocol/record", "protocol/event", "protocol/lazy", "protocol/iomutex", "log"},
	"replication/transport":    {"protocol", "replication/transport"},
	"replication/shard":        {"protocol/record", "protocol/event", "protocol/iomutex", "log", "replication", "replication/shard"},
	"replication/cluster":      {"protocol/record", "protocol/acl", "log", "replication", "replication/shard", "replication/cluster"},
	"txn":                      {"protocol", "log", "replication", "txn"},
	"broker/group":             {"protocol", "log", "replication", "broker/group", "broker/internal/fetching"},
	"broker/internal":          {},
	"broker/internal/logfetch": {"protocol/record"},
	"broker/internal/search":   {"protocol", "broker/internal/logfetch", "broker/internal/search"},
	"broker/group/consumer":    {},
	"broker/share/delivery":    {},
	"broker":                   {"protocol", "log", "replication", "txn", "broker"},
	"broker/share/store":       {"protocol", "replication/shard", "broker/share"},
	"broker/auth":              {"protocol/lazy", "protocol/textfile"},
	"broker/registry":          {"protocol/record", "protocol/iomutex", "broker/registry"},
	"broker/registry/store":    {"protocol/record", "replication/shard"},
	"broker/registry/schema":   {"protocol/lazy", "broker/registry/schema"},
	"broker/fault":             {"protocol"},
	"broker/console":           {"protocol", "broker/logread", "broker/internal/search", "broker/fault", "broker/console", "broker/brokertest", "conformance/wire", "conformance/sharegroup"}, // it stands beside any broker, as a client; brokertest is for tests
	"broker/proxy":             {"protocol", "broker/fault", "broker/proxy", "conformance/wire"},
	"broker/brokertest/sim":    {"protocol", "log", "replication", "broker", "conformance/verify", "conformance/sharegroup"}, // tests only
	"cmd":                      {"protocol", "log", "replication", "txn", "broker", "conformance", "cmd"},
	"examples":                 {"broker"},

	"replication": {"protocol/record", "protocol/event", "protocol/lease", "protocol/memnet", "protocol/iomutex", "log", "replication"},
	"conformance": {"protocol/freeport", "protocol/lazy", "protocol/textfile", "protocol/sleep", "protocol/iomutex", "conformance"},

	"broker/internal/deadletter": {"protocol/record", "log"},
}

// forTests lists what tests of a part may import beyond that.
var forTests = map[string][]string{
	"log":                    {"protocol/scenario"},
	"replication":            {"broker/brokertest/planted"}, // it imports nothing of the project
	"broker/proxy":           {"broker", "log/vfs"},
	"broker/console":         {"broker/proxy"},
	"broker/internal/search": {"broker/brokertest", "broker/fault", "broker/proxy"},
	"broker/group/consumer":  {"protocol/scenario"},
	"broker/share/delivery":  {"protocol"},
	"broker/registry":        {"protocol/scenario", "replication/shard/shardtest"},
}

// clients are the parts that ask brokers as clients do.
var clients = []string{
	"conformance", "cmd", "broker/console", "broker/logread", "broker/internal/search", "broker/fixture", "broker/await", "broker/brokertest",
}

// banned lists imports that only the named parts may have.
var banned = map[string][]string{
	"github.com/hashicorp/raft":           {"replication"},
	"go.etcd.io/bbolt":                    {"replication/cluster", "cmd/oncelog/demo"}, // a demo keeps offsets in the database that a consumer writes to
	"log":                                 nil,
	"html/template":                       nil, // either keeps every method of every type in the binary, which a broker pays for
	"text/template":                       nil,
	"github.com/twmb/franz-go/pkg/kgo":    clients,
	"github.com/twmb/franz-go/pkg/kadm":   clients,
	"github.com/prometheus/client_golang": {"broker", "cmd"},
	"github.com/spf13/cobra":              {"cmd"},
}

type importing struct {
	file string // relative to the root, with slashes
	path string // what it imports
	test bool
}

// files are those of the tree with one of these extensions, relative to the root, with slashes.
// The folder tools is a module of its own, and not among them.
func files(t *testing.T, extensions ...string) []string {
	t.Helper()
	return filesBelow(t, ".", extensions...)
}

// filesBelow are those in a folder of the tree.
func filesBelow(t *testing.T, folder string, extensions ...string) (names []string) {
	t.Helper()
	skipped := []string{"tools", "out", "dist"}
	err := fs.WalkDir(os.DirFS(".."), folder, func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case name == folder:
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

// imports parses every Go file of the tree but those of users' programs, which are modules of their own.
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

// under says whether the slash path name is prefix or lies below it.
func under(name, prefix string) bool {
	return name == prefix || strings.HasPrefix(name, prefix+"/")
}

// part returns the longest key of layers that dir lies under.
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
		if i.test && target == "protocol/testseed" {
			continue
		}
		if !allowed(layers[from], dir, target) && !(i.test && allowed(forTests[from], dir, target)) {
			t.Errorf("%s imports %s; %s may import only %s", i.file, target, from, strings.Join(layers[from], ", "))
		}
	}
}

// allowed says whether a package in folder dir may import target. txn and
// broker/group never see each other, and raft's neighbors stay below.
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

// The top level is fixed, so that a new package goes into one of the layers.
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

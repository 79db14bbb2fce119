package cmd_test

import (
	"go/parser"
	"go/token"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// importablePackages lists the packages outside cmd that other modules can import. Only those in
// docs/guides/go.md are meant for users; the others are shared between top-level directories.
var importablePackages = strings.Fields(`
	protocol protocol/acl protocol/connfail protocol/event protocol/logfetch protocol/memnet protocol/record
	log log/compare log/vfs
	replication replication/cluster replication/shard replication/shard/shardtest replication/transport
	txn
	broker broker/brokertest broker/brokertest/released broker/fault broker/group broker/group/consumer broker/proxy
	broker/registry broker/registry/store broker/rig broker/share broker/share/deadletter broker/share/delivery broker/share/store
	testkit/await testkit/console testkit/console/page testkit/explain testkit/fixture testkit/logread testkit/search testkit/service
	conformance conformance/nemesis conformance/report conformance/schemas conformance/verify
`)

// isImportable reports whether the Go file with this name belongs to a package that other modules can import.
func isImportable(t *testing.T, name string) bool {
	t.Helper()
	parts := strings.Split(name, "/")
	isHidden := slices.Contains(parts, "internal") || slices.Contains(parts, "testdata")
	if isHidden || strings.HasSuffix(name, "_test.go") || under(name, "examples/frameworks") {
		return false
	}
	file, err := parser.ParseFile(token.NewFileSet(), filepath.Join("..", name), nil, parser.PackageClauseOnly)
	if err != nil {
		t.Fatal(err)
	}
	return file.Name.Name != "main"
}

func TestNoPackageBecomesPublicByAccident(t *testing.T) {
	found := map[string]bool{}
	for _, name := range files(t, ".go") {
		if !under(name, "cmd") && isImportable(t, name) {
			found[path.Dir(name)] = true
		}
	}
	for dir := range found {
		if !slices.Contains(importablePackages, dir) {
			t.Errorf("%s is a new importable package: move it below an internal directory", dir)
		}
	}
	for _, dir := range importablePackages {
		if !found[dir] {
			t.Errorf("the importable package %s does not exist", dir)
		}
	}
}

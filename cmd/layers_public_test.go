package cmd_test

import (
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// publicPackages lists the packages outside cmd that other modules can import. Once released, their exported names must
// keep working, so add one only if users need it.
var publicPackages = strings.Fields(`
	broker broker/auth broker/await broker/brokertest broker/brokertest/planted broker/brokertest/released
	broker/brokertest/sweep broker/console broker/console/page broker/fault broker/fixture broker/group broker/group/consumer
	broker/logread broker/proxy broker/quota broker/registry broker/registry/schema broker/registry/schema/avro
	broker/registry/schema/difference broker/registry/schema/jsonschema broker/registry/schema/ordered
	broker/registry/schema/protobuf broker/registry/serde broker/registry/store broker/rig broker/share broker/share/delivery
	broker/share/store broker/why
	conformance conformance/junit conformance/nemesis conformance/page conformance/report conformance/schemas
	conformance/sharegroup conformance/sharegroup/sharetest conformance/verify conformance/wire
	log log/compare log/vfs
	protocol protocol/acl protocol/budget protocol/event protocol/freeport protocol/httpaccess protocol/iomutex protocol/lazy
	protocol/lease protocol/memnet protocol/oserr protocol/pages protocol/procgroup protocol/record protocol/scenario
	protocol/sleep protocol/spelling protocol/testseed protocol/textfile
	replication replication/cluster replication/shard replication/shard/shardtest replication/transport
	txn
`)

// implementationNote is a paragraph in the comment of each importable package that is not meant for users.
const implementationNote = "This package is part of oncelog's implementation; docs/reference/go.md lists the packages to use."

// packageComments returns the comment of each package that other modules can import, by its directory.
func packageComments(t *testing.T) map[string]string {
	t.Helper()
	comments := map[string]string{}
	for _, name := range files(t, ".go") {
		parts := strings.Split(name, "/")
		if strings.HasSuffix(name, "_test.go") || slices.Contains(parts, "internal") || slices.Contains(parts, "testdata") ||
			under(name, "examples/frameworks") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join("..", name), nil, parser.PackageClauseOnly|parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		if file.Name.Name != "main" {
			comments[path.Dir(name)] += file.Doc.Text()
		}
	}
	return comments
}

func TestNoPackageBecomesPublicByAccident(t *testing.T) {
	found := packageComments(t)
	for dir := range found {
		if !under(dir, "cmd") && !slices.Contains(publicPackages, dir) {
			t.Errorf("%s is a new public package: move it below an internal directory", dir)
		}
	}
	for _, dir := range publicPackages {
		if _, ok := found[dir]; !ok {
			t.Errorf("the public package %s does not exist", dir)
		}
	}
}

func TestPackageCommentsMarkTheImplementation(t *testing.T) {
	reference, err := os.ReadFile("../docs/reference/go.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(reference), "## Which package")
	section, _, _ = strings.Cut(section, "\n## ")
	for dir, comment := range packageComments(t) {
		forUsers, marked := strings.Contains(section, "`"+dir+"`"), strings.Contains(comment, implementationNote)
		switch {
		case !forUsers && !marked:
			t.Errorf("move %s below an internal directory, or add this to its package comment: %s", dir, implementationNote)
		case forUsers && marked:
			t.Errorf("docs/reference/go.md recommends %s, but its comment calls it a part of the implementation", dir)
		case forUsers && goFile.MatchString(comment):
			t.Errorf("users read the package comment of %s: list its files below the package clause", dir)
		}
	}
}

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
	broker internal/auth testkit/await broker/brokertest internal/testing/planted broker/brokertest/released
	broker/internal/sweep testkit/console testkit/console/page broker/fault testkit/fixture broker/group broker/group/consumer
	testkit/logread broker/proxy broker/internal/quota broker/registry internal/schema internal/schema/avro
	internal/schema/difference internal/schema/jsonschema internal/schema/ordered
	internal/schema/protobuf internal/schema/serde broker/registry/store broker/rig broker/share broker/share/delivery
	broker/share/store broker/why
	conformance internal/junit conformance/nemesis internal/page conformance/report conformance/schemas
	internal/sharegroup internal/sharegroup/sharetest conformance/verify internal/wire
	log log/compare log/vfs
	protocol protocol/acl internal/budget protocol/event internal/freeport internal/httpaccess internal/iomutex internal/lazy
	internal/lease protocol/memnet internal/oserr internal/pages internal/procgroup protocol/record internal/testing/scenario
	internal/sleep internal/spelling internal/testing/testseed internal/textfile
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

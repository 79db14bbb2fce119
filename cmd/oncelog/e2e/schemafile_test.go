package e2e

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

func TestProduceWithProtoFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for name, text := range map[string]string{
		"shop/orders/v1/order.proto": `package shop; import "shop/common/money.proto"; import "shop/common/cents.proto";
			import "validate/validate.proto"; import "google/protobuf/duration.proto";
			message Customer { string name = 1; }
			message Order { Money sum = 1 [(validate.rules).message.required = true]; message Line { google.protobuf.Duration d = 1; } }`,
		"shop/common/money.proto": `package shop; import "shop/common/cents.proto"; message Money { Cents cents = 1; }`,
		"shop/common/cents.proto": `package shop; message Cents { int32 n = 1; }`,
		"flat/a.proto":            `import "some/where/b.proto"; message A { B b = 1; }`,
		"flat/b.proto":            `message B { int32 n = 1; }`,
		"lost.proto":              `import "v1/lost.proto"; import "../up.proto"; message A { B b = 1; }`,
		"egg.proto":               `import "hen.proto";`,
		"hen.proto":               `import "egg.proto";`,
		"twice.proto":             `message M {} enum A { UNKNOWN = 0; } enum B { UNKNOWN = 0; }`,
		"edition.proto":           `edition = "2023"; message M {}`,
	} {
		if !strings.HasPrefix(text, "edition") {
			text = "\ufeffsyntax = \"proto3\";\r\n" + text
		}
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	w := startWithSchemas(t)
	const (
		order = `{"sum":{"cents":{"n":5}}}` + "\n"
		line  = `{"d":"2s"}` + "\n"
		flat  = `{"b":{"n":1}}` + "\n"
	)
	orders := " --schema " + filepath.Join(dir, "shop/orders/v1/order.proto")
	w.run(order, "produce orders --schema-message Order"+orders)
	w.run(order, "produce orders --schema-message shop.Order"+orders)
	w.run(line, "produce orders --schema latest --schema-message Order.Line")
	w.run(flat, "produce flat --schema "+filepath.Join(dir, "flat/a.proto"))
	for topic, want := range map[string]string{"orders": order + order + line, "flat": flat} {
		if got, _ := w.run("", "consume "+topic+` --exit-at-end --format %v\n`); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	for command, want := range map[string]string{
		"orders" + orders:                                   "are shop.Order, shop.Order.Line; choose one with --schema-message NAME",
		"x --schema-message Bill" + orders:                  "no message Bill; it has shop.Customer, shop.Order",
		"x --schema-message Order":                          "--schema-message needs --schema",
		"x --schema a.avsc --schema-message Order":          "--schema-message needs a Protobuf schema",
		"x --schema " + filepath.Join(dir, "lost.proto"):    "B; these imports are not in the file's directory or in one above it: v1/lost.proto",
		"x --schema " + filepath.Join(dir, "egg.proto"):     "import each other",
		"x --schema " + filepath.Join(dir, "twice.proto"):   `"UNKNOWN" already defined`,
		"x --schema " + filepath.Join(dir, "edition.proto"): "editions are not supported",
	} {
		code, _, errOut := execute(t, order, strings.Fields("produce "+command+" -b "+w.p.Bootstrap)...)
		if code == cli.ExitOK || !strings.Contains(errOut, want) {
			t.Errorf("%s: exit %d, %s; want %q", command, code, errOut, want)
		}
	}
	var subjects []string
	w.ask(http.MethodGet, w.p.SchemaRegistry+"/subjects", "", &subjects)
	want := []string{"flat-value", "orders-value", "shop/common/cents.proto", "shop/common/money.proto", "some/where/b.proto"}
	if !slices.Equal(subjects, want) {
		t.Errorf("got the subjects %q, want %q", subjects, want)
	}
}

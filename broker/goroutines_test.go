package broker

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The broker's source has no go statement or Go call outside a few listed files. Handlers must start goroutines
// through server.Tasks, because a panic in any other goroutine would end the process.
func TestHandlersStartNoGoroutines(t *testing.T) {
	// these start goroutines that belong to no request
	owners := []string{
		"broker.go", "topics.go", "topics_disk.go", "topics_replicas.go",
		"internal/server/tasks.go", "internal/server/server.go", "internal/membership/member.go",
		"internal/server/request_memory.go", // its goroutine only waits, and ends before the request is read
		"created_topics.go",                 // its goroutine waits after a connection has closed
		"internal/membership/join.go",       // its goroutines send the join requests of a starting broker
	}
	var names []string
	for _, dir := range []string{".", "internal/settings", "internal/access", "internal/server", "internal/membership"} {
		found, err := filepath.Glob(filepath.Join(dir, "*.go"))
		if err != nil || len(found) == 0 {
			t.Fatalf("no source in %s: %v", dir, err)
		}
		names = append(names, found...)
	}
	for _, name := range names {
		if slices.Contains(owners, filepath.ToSlash(name)) || strings.HasSuffix(name, "_test.go") {
			continue
		}
		files := token.NewFileSet()
		file, err := parser.ParseFile(files, name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			call, isCall := n.(*ast.CallExpr)
			_, isGo := n.(*ast.GoStmt)
			if isCall {
				method, ok := call.Fun.(*ast.SelectorExpr)
				isGo = ok && method.Sel.Name == "Go"
			}
			if isGo {
				t.Errorf("%s: a goroutine that server.Tasks did not start", files.Position(n.Pos()))
			}
			return true
		})
	}
}

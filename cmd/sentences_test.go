package cmd_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// readers lists the files that may parse human-readable messages, each with the reason: another library offers no other
// way to distinguish its errors, or stored data has some facts only as text.
var readers = map[string]string{
	"internal/auth/stores.go":             "crypto/x509 and pkcs12",
	"testkit/console/send.go":             "franz-go",
	"protocol/connfail/tls.go":            "crypto/tls has no type for the alerts of the other side",
	"internal/schema/protobuf/source.go":  "bufbuild/protocompile",
	"cmd/oncelog/internal/cli/exit.go":    "cobra",
	"cmd/oncelog/internal/cli/topics.go":  "franz-go repeats the message of a broker",
	"conformance/verify/check_records.go": "stored histories have Kafka's error codes only in the text of an error",
	"protocol/record/zstd.go":             "klauspost/compress",
}

// messageFields lists the fields and methods that hold human-readable messages.
var messageFields = []string{"Error", "Reason", "Outcome", "Text", "What", "Because", "Words", "Verdict"}

// matching lists the functions of package strings that inspect a string's content.
var matching = []string{
	"Contains", "ContainsAny", "Count", "Cut", "CutLast", "CutPrefix", "CutSuffix", "EqualFold", "Fields", "HasPrefix", "HasSuffix", "Index",
	"LastIndex", "Split", "SplitAfter", "SplitN", "SplitSeq", "Replace",
}

// TestNoCodeReadsSentences fails if non-test code, outside the files listed in readers, compares or searches a
// human-readable message. Such code would break if the message were improved. Use a field or a typed error instead.
func TestNoCodeReadsSentences(t *testing.T) {
	unused := map[string]bool{}
	for name := range readers {
		unused[name] = true
	}
	for _, name := range files(t, ".go") {
		if strings.HasSuffix(name, "_test.go") || strings.Contains(name, "/testdata/") {
			continue
		}
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, filepath.Join("..", filepath.FromSlash(name)), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, at := range readsSentences(file) {
			if _, ok := readers[name]; !ok {
				t.Errorf("%s:%d looks into a sentence; use a field or a typed error", name, fset.Position(at).Line)
			}
			delete(unused, name)
		}
	}
	for name := range unused {
		t.Errorf("%s looks into no sentence: remove it from the list", name)
	}
}

// readsSentences returns the positions at which file compares or searches a human-readable message.
func readsSentences(file *ast.File) (found []token.Pos) {
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.CallExpr:
			function, ok := n.Fun.(*ast.SelectorExpr)
			if ok && isNamed(function.X, "strings") && slices.Contains(matching, function.Sel.Name) && isSentence(n.Args[0]) {
				found = append(found, n.Pos())
			}
		case *ast.BinaryExpr:
			compares := n.Op == token.EQL || n.Op == token.NEQ
			if compares && (isSentence(n.X) && isWords(n.Y) || isSentence(n.Y) && isWords(n.X)) {
				found = append(found, n.Pos())
			}
		}
		return true
	})
	return found
}

func isNamed(e ast.Expr, name string) bool {
	id, ok := e.(*ast.Ident)
	return ok && id.Name == name
}

// isSentence reports whether e is a human-readable message: a call of Error, or a field listed in messageFields, such
// as x.Reason. A scanner's Text() call does not count.
func isSentence(e ast.Expr) bool {
	if call, ok := e.(*ast.CallExpr); ok {
		method, ok := call.Fun.(*ast.SelectorExpr)
		return ok && len(call.Args) == 0 && method.Sel.Name == "Error"
	}
	field, ok := e.(*ast.SelectorExpr)
	return ok && slices.Contains(messageFields, field.Sel.Name)
}

// isWords reports whether e is a non-empty string literal.
func isWords(e ast.Expr) bool {
	text, ok := e.(*ast.BasicLit)
	return ok && text.Kind == token.STRING && len(text.Value) > len(`""`)
}

func TestReadsSentences(t *testing.T) {
	for line, reads := range map[string]int{
		`_ = strings.Contains(e.Reason, "rule")`:     1,
		`_ = strings.HasPrefix(err.Error(), "rule")`: 1,
		`_ = e.Text == "the program starts"`:         1,
		`_ = e.Text == ""`:                           0,
		`_ = strings.Contains(lines.Text(), "rule")`: 0,
		`_ = strings.TrimSuffix(e.Reason, ".")`:      0,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "a.go", "package a\nfunc _() {\n"+line+"\n}\n", parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		if got := len(readsSentences(file)); got != reads {
			t.Errorf("%s: found %d times, want %d", line, got, reads)
		}
	}
}

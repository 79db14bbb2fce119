package cmd_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"strings"
	"testing"
)

// TestNoRegexpIsCompiledAtTheStart fails if non-test code calls regexp.MustCompile at package level, which would slow
// down every start of the program.
func TestNoRegexpIsCompiledAtTheStart(t *testing.T) {
	for _, name := range files(t, ".go") {
		if strings.HasSuffix(name, "_test.go") || under(name, "examples") {
			continue
		}
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, filepath.Join("..", filepath.FromSlash(name)), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(node ast.Node) bool {
			switch node := node.(type) {
			case *ast.FuncDecl, *ast.FuncLit:
				return false
			case *ast.SelectorExpr:
				if from, ok := node.X.(*ast.Ident); ok && from.Name == "regexp" && node.Sel.Name == "MustCompile" {
					t.Errorf("%s:%d compiles a regular expression when the program starts; use lazy.Regexp", name, fset.Position(node.Pos()).Line)
				}
			}
			return true
		})
	}
}

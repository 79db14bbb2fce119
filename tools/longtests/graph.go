package main

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// A symbol is a top-level name of a package or of its tests. Methods count as a part of their type, so that calls
// through interfaces need no analysis.
type symbol struct {
	path, name string
	inTest     bool // a test file declares it, so only test files can use it
}

var (
	// short stands for everything that differs between make test and make test-long.
	short = symbol{path: "testing", name: "Short"}
	// setting matches the flag and the environment variables in which the two differ.
	setting  = regexp.MustCompile(`test\.short|ONCELOG_(SEED|FUZZ_SECONDS|SKIPPED)|RAPID_SEED`)
	testName = regexp.MustCompile(`^(Test|Fuzz|Example)`)
)

// rapid is the library for property tests, which reads RAPID_SEED.
const rapid = "pgregory.net/rapid"

// A graph records which symbols refer to which.
type graph struct {
	packageNames map[string]string // by import path
	users        map[symbol][]symbol
	tests        []symbol
}

func newGraph(packages []listedPackage) (*graph, error) {
	g := &graph{packageNames: map[string]string{}, users: map[symbol][]symbol{}}
	for _, p := range packages {
		g.packageNames[p.ImportPath] = p.Name
	}
	for _, p := range packages {
		for _, name := range slices.Concat(p.GoFiles, p.TestGoFiles, p.XTestGoFiles) {
			syntax, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			if err != nil {
				return nil, err
			}
			f := file{graph: g, path: p.ImportPath, isTest: strings.HasSuffix(name, "_test.go"), imports: map[string][]string{}}
			f.add(syntax)
		}
	}
	return g, nil
}

// addUse records that user uses a name of the package with the given import path.
func (g *graph) addUse(user symbol, path, name string) {
	used := symbol{path: path, name: name}
	if path == rapid {
		used = short
	}
	g.users[used] = append(g.users[used], user)
	if user.inTest && user.path == path {
		used.inTest = true
		g.users[used] = append(g.users[used], user)
	}
}

// selectedTests returns the tests from which a chain of references leads to short.
func (g *graph) selectedTests() []symbol {
	reached := map[symbol]bool{}
	for queue := []symbol{short}; len(queue) > 0; queue = queue[1:] {
		if next := queue[0]; !reached[next] {
			reached[next] = true
			queue = append(queue, g.users[next]...)
		}
	}
	return slices.DeleteFunc(slices.Clone(g.tests), func(test symbol) bool { return !reached[test] })
}

// A file adds the declarations of one source file to a graph.
type file struct {
	*graph
	path    string // of its package
	isTest  bool
	imports map[string][]string // import paths by their name in the file; only "." and "_" can have several
}

func (f file) add(syntax *ast.File) {
	for _, spec := range syntax.Imports {
		imported := strings.Trim(spec.Path.Value, "\"`")
		name := cmp.Or(f.packageNames[imported], path.Base(imported))
		if spec.Name != nil {
			name = spec.Name.Name
		}
		f.imports[name] = append(f.imports[name], imported)
		if _, inModule := f.packageNames[imported]; inModule {
			f.addUse(symbol{f.path, "init", f.isTest}, imported, "init")
		}
	}
	ast.Inspect(syntax, func(node ast.Node) bool {
		switch declaration := node.(type) {
		case *ast.FuncDecl:
			f.addFunction(declaration)
		case *ast.TypeSpec:
			f.addUses(declaration.Name.Name, declaration)
			methods := symbol{f.path, declaration.Name.Name, true} // that test files add to the type
			f.users[methods] = append(f.users[methods], symbol{f.path, declaration.Name.Name, f.isTest})
		case *ast.ValueSpec:
			for _, name := range declaration.Names {
				f.addUses(name.Name, declaration)
			}
		default:
			return true
		}
		return false
	})
}

func (f file) addFunction(function *ast.FuncDecl) {
	name := function.Name.Name
	if function.Recv != nil {
		for node := range ast.Preorder(function.Recv.List[0].Type) {
			if receiver, ok := node.(*ast.Ident); ok {
				name = receiver.Name
				break
			}
		}
	} else if f.isTest && testName.MatchString(name) && name != "TestMain" {
		test := symbol{f.path, name, true}
		f.tests = append(f.tests, test)
		f.addUse(test, f.path, "TestMain")
		f.addUse(test, f.path, "init")
	}
	f.addUses(name, function)
}

// addUses records that the symbol called name uses every name in syntax. It does not tell local names from others.
func (f file) addUses(name string, syntax ast.Node) {
	if name == "_" { // such a variable can only have an effect while its package is initialized
		name = "init"
	}
	user := symbol{f.path, name, f.isTest}
	ast.Inspect(syntax, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.BasicLit:
			if setting.MatchString(node.Value) {
				f.addUse(user, short.path, short.name)
			}
		case *ast.Ident:
			f.addUse(user, f.path, node.Name)
			f.addImported(user, ".", node.Name)
		case *ast.SelectorExpr:
			if qualifier, ok := node.X.(*ast.Ident); ok {
				f.addImported(user, qualifier.Name, node.Sel.Name)
			}
			f.addUses(name, node.X)
			return false
		}
		return true
	})
}

// addImported records that user uses qualifier.name, if the file imports a package as qualifier.
func (f file) addImported(user symbol, qualifier, name string) {
	for _, imported := range f.imports[qualifier] {
		f.addUse(user, imported, name)
	}
}

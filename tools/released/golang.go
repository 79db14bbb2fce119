package main

import (
	"bytes"
	"errors"
	"fmt"
	"go/ast"
	"go/constant"
	"go/format"
	"go/types"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// guarded reports whether p is public API that other programs may use: not a main package, and not below cmd or internal.
func guarded(p *types.Package) bool {
	directories := strings.Split(strings.TrimPrefix(p.Path(), modulePath+"/"), "/")
	return p.Name() != "main" && directories[0] != "cmd" && !slices.Contains(directories, "internal")
}

// stubFile holds the exported declarations of one package.
const stubFile = "exported.go"

// A stub writes the exported declarations of a package as Go source, a form that every later Go version can read. Types
// that they reference in other packages of the module go into those packages' stubs.
type stub struct {
	*types.Package
	imports map[string]string // path by name
	wanted  []types.Object    // not yet written
	seen    map[types.Object]bool
	source  bytes.Buffer
	others  func(types.Object) // called for each referenced object of another package of the module
}

// writeStubs writes, below dir, a stub file with the exported declarations of each public package, and stubs for the
// types of other packages that those reference.
func (m *module) writeStubs(dir string) error {
	stubs := make(map[string]*stub)
	var want func(types.Object)
	want = func(o types.Object) {
		name := o.Pkg().Path()
		if stubs[name] == nil {
			stubs[name] = &stub{Package: m.packages[name].Types, imports: map[string]string{}, seen: map[types.Object]bool{}, others: want}
		}
		stubs[name].want(m.packages[name].Types.Scope().Lookup(o.Name()))
	}
	for _, name := range slices.Sorted(maps.Keys(m.packages)) {
		if !guarded(m.packages[name].Types) {
			continue
		}
		scope := m.packages[name].Types.Scope()
		for _, exported := range scope.Names() {
			if ast.IsExported(exported) {
				want(scope.Lookup(exported))
			}
		}
	}
	for more := true; more; {
		more = false
		for _, name := range slices.Sorted(maps.Keys(stubs)) {
			more = stubs[name].writeWanted() || more
		}
	}
	for name, s := range stubs {
		source, err := s.format()
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		pkgDir := filepath.Join(dir, strings.TrimPrefix(name, modulePath+"/"))
		if err := errors.Join(os.MkdirAll(pkgDir, 0o755), os.WriteFile(filepath.Join(pkgDir, stubFile), source, 0o644)); err != nil {
			return err
		}
	}
	return nil
}

func (s *stub) want(o types.Object) {
	if !s.seen[o] {
		s.seen[o] = true
		s.wanted = append(s.wanted, o)
	}
}

// writeWanted writes the declarations that are queued in s.wanted, which may queue more. It reports whether there were any.
func (s *stub) writeWanted() bool {
	wanted := s.wanted
	s.wanted = nil
	for _, o := range wanted {
		switch o := o.(type) {
		case *types.Const:
			fmt.Fprintf(&s.source, "const %s %s = %s\n", o.Name(), s.typed(o.Type()), literal(o))
		case *types.Var:
			fmt.Fprintf(&s.source, "var %s %s\n", o.Name(), s.typ(o.Type()))
		case *types.Func:
			fmt.Fprintf(&s.source, "func %s%s { panic(0) }\n", o.Name(), s.signature(o))
		case *types.TypeName:
			s.typeName(o)
		}
	}
	return len(wanted) > 0
}

// typed returns the source text of a constant's type, or "" for an untyped constant.
func (s *stub) typed(t types.Type) string {
	if basic, ok := t.(*types.Basic); ok && basic.Info()&types.IsUntyped != 0 {
		return ""
	}
	return s.typ(t)
}

// literal returns the value of a constant in a form that keeps its kind, so that 1.0 and 'a' do not become integers.
func literal(c *types.Const) string {
	value := c.Val()
	switch basic := c.Type().Underlying().(*types.Basic); {
	case basic.Info()&types.IsFloat != 0:
		return fmt.Sprintf("%s.0 / %s", constant.Num(value).ExactString(), constant.Denom(value).ExactString())
	case basic.Kind() == types.UntypedRune:
		return `'\x00' + ` + value.ExactString()
	}
	return value.ExactString()
}

// typeParams returns the type parameters of a declaration in brackets, or "" if it has none.
func (s *stub) typeParams(params *types.TypeParamList) string {
	if params.Len() == 0 {
		return ""
	}
	var list string
	for param := range params.TypeParams() {
		list += fmt.Sprintf("%s %s,", param.Obj().Name(), s.typ(param.Constraint()))
	}
	return "[" + list + "]"
}

func (s *stub) typeName(o *types.TypeName) {
	if alias, ok := o.Type().(*types.Alias); ok {
		fmt.Fprintf(&s.source, "type %s%s = %s\n", o.Name(), s.typeParams(alias.TypeParams()), s.typ(alias.Rhs()))
		return
	}
	named := o.Type().(*types.Named)
	fmt.Fprintf(&s.source, "type %s%s %s\n", o.Name(), s.typeParams(named.TypeParams()), s.underlying(named.Underlying()))
	if types.IsInterface(named) {
		return
	}
	for method := range named.Methods() {
		if method.Exported() || s.seals(method) {
			receiver := s.typ(method.Signature().Recv().Type())
			fmt.Fprintf(&s.source, "func (%s) %s%s { panic(0) }\n", receiver, method.Name(), s.signature(method))
		}
	}
}

// seals reports whether an exported interface of the package requires an unexported method of this name.
func (s *stub) seals(method *types.Func) bool {
	return slices.ContainsFunc(s.Scope().Names(), func(name string) bool {
		t := s.Scope().Lookup(name).Type()
		if !ast.IsExported(name) || !types.IsInterface(t) {
			return false
		}
		required, _, _ := types.LookupFieldOrMethod(t, false, s.Package, method.Name())
		return required != nil
	})
}

// underlying returns the source text of the type t. In a struct, all unexported fields become one blank field, which is
// comparable if they are. Embedded fields stay, because they promote fields and methods.
func (s *stub) underlying(t types.Type) string {
	fields, ok := t.(*types.Struct)
	if !ok {
		return s.typ(t)
	}
	var b strings.Builder
	b.WriteString("struct {\n")
	hidden := ""
	for i := range fields.NumFields() {
		switch field := fields.Field(i); {
		case field.Embedded():
			fmt.Fprintln(&b, s.typ(field.Type()))
		case !field.Exported() && !types.Comparable(field.Type()):
			hidden = "_ [0]func()\n"
		case !field.Exported() && hidden == "":
			hidden = "_ struct{}\n"
		case field.Exported():
			fmt.Fprintln(&b, field.Name(), s.typ(field.Type()))
		}
	}
	return b.String() + hidden + "}"
}

func (s *stub) signature(f *types.Func) string {
	var b bytes.Buffer
	types.WriteSignature(&b, f.Signature(), s.qualify)
	s.names(f.Signature())
	return b.String()
}

func (s *stub) typ(t types.Type) string {
	s.names(t)
	return types.TypeString(t, s.qualify)
}

func (s *stub) qualify(p *types.Package) string {
	if p == s.Package {
		return ""
	}
	name := p.Name()
	for s.Scope().Lookup(name) != nil || s.imports[name] != "" && s.imports[name] != p.Path() {
		name += "_" // a declaration or another import has this name
	}
	s.imports[name] = p.Path()
	return name
}

// names walks t and queues every named type of the module that it references, so that its declaration is written too.
func (s *stub) names(t types.Type) {
	switch t := t.(type) {
	case *types.Named:
		for argument := range t.TypeArgs().Types() {
			s.names(argument)
		}
		s.object(t.Obj())
	case *types.Alias:
		for argument := range t.TypeArgs().Types() {
			s.names(argument)
		}
		s.object(t.Obj())
	case interface{ Elem() types.Type }:
		s.names(t.Elem())
		if m, ok := t.(*types.Map); ok {
			s.names(m.Key())
		}
	case *types.Signature:
		for param := range t.TypeParams().TypeParams() {
			s.names(param.Constraint())
		}
		s.names(t.Params())
		s.names(t.Results())
	case *types.Tuple:
		for v := range t.Variables() {
			s.names(v.Type())
		}
	case *types.Struct:
		for field := range t.Fields() {
			s.names(field.Type())
		}
	case *types.Interface:
		for method := range t.ExplicitMethods() {
			s.names(method.Type())
		}
		for embedded := range t.EmbeddedTypes() {
			s.names(embedded)
		}
	case *types.Union:
		for term := range t.Terms() {
			s.names(term.Type())
		}
	}
}

func (s *stub) object(o *types.TypeName) {
	switch {
	case o.Pkg() == s.Package:
		s.want(o)
	case o.Pkg() != nil && strings.HasPrefix(o.Pkg().Path(), modulePath+"/"):
		s.others(o)
	}
}

func (s *stub) format() ([]byte, error) {
	var b bytes.Buffer
	fmt.Fprintf(&b, "package %s\n\n", s.Name())
	for _, name := range slices.Sorted(maps.Keys(s.imports)) {
		fmt.Fprintf(&b, "import %s %q\n", name, s.imports[name])
	}
	b.WriteString("\n")
	b.Write(s.source.Bytes())
	source, err := format.Source(b.Bytes())
	if err != nil {
		return nil, err
	}
	return format.Source(source) // if the first pass splits a constraint into lines, gofmt then splits the function's body
}

package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/constant"
	"go/types"
	"path"
	"reflect"
	"slices"
	"strings"

	"golang.org/x/tools/go/packages"
)

// modulePath is the prefix of every package path.
const modulePath = "github.com/oncelog/oncelog"

// A module is the packages of a source tree, with syntax and types.
type module struct {
	dir      string
	packages map[string]*packages.Package // by path
}

func load(dir string) (*module, error) {
	const need = packages.NeedName | packages.NeedFiles | packages.NeedCompiledGoFiles | packages.NeedImports | packages.NeedTypes | packages.NeedSyntax | packages.NeedTypesInfo
	all, err := packages.Load(&packages.Config{Mode: need, Dir: dir}, "./...")
	if err != nil {
		return nil, err
	}
	m := &module{dir: dir, packages: make(map[string]*packages.Package)}
	for _, p := range all {
		if len(p.Errors) > 0 {
			return nil, fmt.Errorf("%s: %w", p.PkgPath, p.Errors[0])
		}
		m.packages[p.PkgPath] = p
	}
	if len(m.packages) == 0 {
		return nil, fmt.Errorf("no packages in %s", dir)
	}
	return m, nil
}

// lists scans the module's sources and returns a line for each setting, HTTP route, JSON field and exit code.
func (m *module) lists() (all []string) {
	for _, p := range m.packages {
		for _, file := range p.Syntax {
			for _, declaration := range file.Decls {
				s := &scan{Package: p, within: nameOf(declaration)}
				ast.Inspect(declaration, s.node)
				all = append(all, s.found...)
			}
		}
	}
	return all
}

// nameOf returns the name of a function declaration, or "" for any other declaration, whose parts have their own names.
func nameOf(declaration ast.Decl) string {
	if f, ok := declaration.(*ast.FuncDecl); ok {
		return f.Name.Name
	}
	return ""
}

// A scan collects the interface lines of one declaration.
type scan struct {
	*packages.Package
	within string
	found  []string
}

func (s *scan) add(format string, args ...any) {
	s.found = append(s.found, fmt.Sprintf(format, args...))
}

func (s *scan) node(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.TypeSpec:
		s.within = n.Name.Name
	case *ast.StructType:
		s.fields(s.TypesInfo.TypeOf(n).(*types.Struct))
	case *ast.CompositeLit:
		s.setting(n)
	case *ast.CallExpr:
		s.call(n)
	case *ast.ValueSpec:
		for _, name := range n.Names {
			if c, ok := s.TypesInfo.Defs[name].(*types.Const); ok && s.declaresExitCode(name.Name) {
				s.add("exit code %s: exit%s", c.Val(), name.Name[len("exit"):])
			}
		}
	}
	return true
}

// declaresExitCode reports whether the named constant is an exit code. Earlier releases have them in package main.
func (s *scan) declaresExitCode(name string) bool {
	return s.Name == "cli" && strings.HasPrefix(name, "Exit") || s.Name == "main" && strings.HasPrefix(name, "exit")
}

// text returns the value of a constant string expression, or "" for any other expression.
func (s *scan) text(e ast.Expr) string {
	if v := s.TypesInfo.Types[e].Value; v != nil && v.Kind() == constant.String {
		return constant.StringVal(v)
	}
	return ""
}

// setting adds a line for the broker or topic setting that row declares, and another if it is dynamic. It ignores
// literals that are not rows of a settings table.
func (s *scan) setting(row *ast.CompositeLit) {
	named, ok := types.Unalias(s.TypesInfo.TypeOf(row)).(*types.Named)
	if !ok || named.Obj().Name() != "key" || named.TypeArgs().Len() != 1 {
		return
	}
	of := "brokers"
	switch path.Base(named.TypeArgs().At(0).String()) {
	case "settings.Topic", "broker.topicSettings": // the latter in earlier releases
		of = "topics"
	}
	var name string
	dynamic := false
	for _, element := range row.Elts {
		pair, ok := element.(*ast.KeyValueExpr)
		if !ok {
			continue
		}
		switch fmt.Sprint(pair.Key) {
		case "name":
			name = s.text(pair.Value)
		case "dynamic":
			v := s.TypesInfo.Types[pair.Value].Value
			dynamic = v != nil && constant.BoolVal(v)
		}
	}
	s.add("setting of %s: %s", of, name)
	if dynamic {
		s.add("setting of %s that can be changed while they run: %s", of, name)
	}
}

// call adds a line for the HTTP route that n registers, or for each key of a map literal that n writes as JSON.
func (s *scan) call(n *ast.CallExpr) {
	method, ok := n.Fun.(*ast.SelectorExpr)
	if !ok || len(n.Args) == 0 {
		return
	}
	switch method.Sel.Name {
	case "Handle", "HandleFunc":
		if route := s.text(n.Args[0]); route != "" {
			s.add("route %s", route)
		}
	case "Print", "PrintJSON", "print", "printJSON", "Encode":
		value, ok := n.Args[0].(*ast.CompositeLit)
		if !ok {
			return
		}
		if _, ok := s.TypesInfo.TypeOf(value).Underlying().(*types.Map); !ok {
			return
		}
		for _, element := range value.Elts {
			pair := element.(*ast.KeyValueExpr)
			s.field(s.text(pair.Key), s.TypesInfo.TypeOf(pair.Value))
		}
	}
}

// fields adds a line for each field of the struct that has a JSON name in its tag, including those of embedded structs.
func (s *scan) fields(t *types.Struct) {
	for i := range t.NumFields() {
		field := t.Field(i)
		name, _, _ := strings.Cut(reflect.StructTag(t.Tag(i)).Get("json"), ",")
		embedded, isStruct := field.Type().Underlying().(*types.Struct)
		switch {
		case name != "" && name != "-":
			s.field(name, field.Type())
		case field.Embedded() && isStruct:
			s.fields(embedded)
		}
	}
}

func (s *scan) field(name string, t types.Type) {
	s.add("json %s.%s.%s %s", strings.TrimPrefix(s.PkgPath, modulePath+"/"), s.within, name, kind(t))
}

// kind returns the kind of JSON value that a Go type is encoded as, such as "number" or "array of string".
func kind(t types.Type) string {
	if types.NewMethodSet(t).Lookup(nil, "MarshalJSON") != nil {
		return path.Base(t.String()) // it defines its own encoding
	}
	switch t := t.Underlying().(type) {
	case *types.Pointer:
		return kind(t.Elem())
	case *types.Slice:
		if basic, ok := t.Elem().Underlying().(*types.Basic); ok && basic.Kind() == types.Byte {
			return "string"
		}
		return "array of " + kind(t.Elem())
	case *types.Array:
		return "array of " + kind(t.Elem())
	case *types.Struct, *types.Map:
		return "object"
	case *types.Basic:
		switch {
		case t.Info()&types.IsNumeric != 0:
			return "number"
		case t.Info()&types.IsBoolean != 0:
			return "boolean"
		}
		return "string"
	}
	return "any"
}

// missing returns, sorted, the lines of an earlier release's interface list then (commands, flags, settings, JSON
// fields and so on) that are no longer in now. Go type names do not matter to readers of JSON, so a type's fields count
// as present if any one type now has them all.
func missing(then, now []string) (gone []string) {
	today := make(map[string][]string) // fields by type
	for _, line := range now {
		if of, field, ok := cutField(line); ok {
			today[of] = append(today[of], field)
		}
	}
	before := make(map[string][]string)
	for _, line := range then {
		if of, field, ok := cutField(line); ok {
			before[of] = append(before[of], field)
		} else if !slices.Contains(now, line) {
			gone = append(gone, line+instead(line, now))
		}
	}
	for of, fields := range before {
		left := without(fields, today[of])
		for _, others := range today {
			if len(left) > 0 && len(without(fields, others)) == 0 {
				left = nil
			}
		}
		for _, field := range left {
			gone = append(gone, of+"."+field)
		}
	}
	slices.Sort(gone)
	return gone
}

// instead returns " (now VALUE)" with the current default of the flag that line describes, if the current interface
// list now has that flag, and otherwise "".
func instead(line string, now []string) string {
	flag, _, _ := strings.Cut(line, byDefault)
	for _, other := range now {
		if name, value, _ := strings.Cut(other, byDefault); name == flag {
			return " (now " + cmp.Or(value, "none") + ")"
		}
	}
	return ""
}

// cutField splits a line of the form "json TYPE.FIELD KIND" into "json TYPE" and "FIELD KIND". ok is false for any other line.
func cutField(line string) (of, field string, ok bool) {
	if !strings.HasPrefix(line, "json ") {
		return "", "", false
	}
	words := strings.SplitN(line, " ", 3)
	dot := strings.LastIndexByte(words[1], '.')
	return "json " + words[1][:dot], words[1][dot+1:] + " " + words[2], true
}

func without(fields, others []string) []string {
	return slices.DeleteFunc(slices.Clone(fields), func(f string) bool { return slices.Contains(others, f) })
}

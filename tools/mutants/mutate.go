package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"regexp"
	"slices"
	"strings"
)

// These get no mutants: tests for an error, and statements for logs, events, metrics and locks.
var (
	errorTest   = regexp.MustCompile(`^(err|failed) [!=]= nil$`)
	bookkeeping = regexp.MustCompile(`^[\w.]*(logger\.|LogLimited|logUnexpected|emit|Events\.On|[mM]etric|\.R?(Lock|Unlock)\(|panic\()` +
		`|^(why|\w+\.reason) =|^b\.stored`)
)

// The functions of switch.go.txt that move the boundary of a comparison, and that drop an operand.
var (
	boundaries = map[token.Token]string{token.LSS: "mutantLT", token.LEQ: "mutantLE", token.GTR: "mutantGT", token.GEQ: "mutantGE"}
	neutrals   = map[token.Token]string{token.LAND: "mutantTrue", token.LOR: "mutantFalse"}
)

// A mutant is one mechanical change. Ids count from 1.
type mutant struct {
	id                  int
	place, change, code string
}

// An edit replaces cut bytes at an offset. Edits at one offset are applied in the order of their ranks.
type edit struct {
	at, cut, rank int
	text          string
}

// A mutator rewrites files so that each mutant can be switched on at run time. Line numbers stay the same.
type mutator struct {
	mutants []mutant // of all files so far

	files  *token.FileSet
	source []byte
	edits  []edit
}

// mutate returns the source with switches in the selected functions, and the name of its package.
func (m *mutator) mutate(name string, source []byte, selected func(function string) bool) (out []byte, pkg string, err error) {
	m.files, m.source, m.edits = token.NewFileSet(), source, nil
	tree, err := parser.ParseFile(m.files, name, source, 0)
	if err != nil {
		return nil, "", err
	}
	for _, d := range tree.Decls {
		if d, ok := d.(*ast.FuncDecl); ok && selected(d.Name.Name) {
			ast.Inspect(d.Body, m.visit)
		}
	}
	slices.SortFunc(m.edits, func(a, b edit) int { return cmp.Or(a.at-b.at, a.rank-b.rank) })
	at := 0
	for _, e := range m.edits {
		out = append(append(out, source[at:e.at]...), e.text...)
		at = e.at + e.cut
	}
	return append(out, source[at:]...), tree.Name.Name, nil
}

func (m *mutator) offset(p token.Pos) int { return m.files.Position(p).Offset }

func (m *mutator) text(n ast.Node) string {
	return strings.Join(strings.Fields(string(m.source[m.offset(n.Pos()):m.offset(n.End())])), " ")
}

// wrap adds a mutant by putting text around n. before is a format for the mutant's id.
func (m *mutator) wrap(n ast.Node, change, before, after string) {
	id, start := len(m.mutants)+1, m.files.Position(n.Pos())
	m.mutants = append(m.mutants, mutant{id, fmt.Sprint(start.Filename, ":", start.Line), change, m.text(n)})
	m.edits = append(m.edits, edit{start.Offset, 0, id, fmt.Sprintf(before, id)}, edit{m.offset(n.End()), 0, -id, after})
}

func (m *mutator) visit(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.IfStmt:
		onlyBookkeeping := n.Else == nil && len(n.Body.List) == 1 && bookkeeping.MatchString(m.text(n.Body.List[0]))
		if onlyBookkeeping || bookkeeping.MatchString(m.text(n.Cond)) {
			return false
		}
		m.conditions(n.Cond)
	case *ast.SwitchStmt:
		if n.Tag == nil {
			for _, clause := range n.Body.List {
				m.conditions(clause.(*ast.CaseClause).List...)
			}
		}
	case *ast.BlockStmt:
		m.statements(n.List)
	case *ast.CaseClause:
		m.statements(n.Body)
	case *ast.CommClause:
		m.statements(n.Body)
	case *ast.BinaryExpr:
		m.operator(n)
	}
	return true
}

func (m *mutator) conditions(list ...ast.Expr) {
	for _, e := range list {
		if !errorTest.MatchString(m.text(e)) {
			m.wrap(e, "false", "mutantFalse(%d, ", ")")
			m.wrap(e, "true", "mutantTrue(%d, ", ")")
		}
	}
}

func (m *mutator) statements(list []ast.Stmt) {
	for _, s := range list {
		removable := false
		switch s := s.(type) {
		case *ast.AssignStmt:
			removable = s.Tok != token.DEFINE
		case *ast.ExprStmt, *ast.IncDecStmt:
			removable = true
		}
		if removable && !bookkeeping.MatchString(m.text(s)) {
			m.wrap(s, "remove", "if !mutantOn(%d) { ", " }")
		}
	}
}

func (m *mutator) operator(n *ast.BinaryExpr) {
	if name := boundaries[n.Op]; name != "" {
		m.wrap(n, "boundary", name+"(%d, ", ")")
		m.edits = append(m.edits, edit{m.offset(n.OpPos), len(n.Op.String()), 0, ","})
	}
	for _, operand := range []ast.Expr{n.X, n.Y} {
		inner, ok := operand.(*ast.BinaryExpr)
		chained := ok && inner.Op == n.Op
		if neutrals[n.Op] != "" && !chained && !errorTest.MatchString(m.text(operand)) {
			m.wrap(operand, "drop", neutrals[n.Op]+"(%d, ", ")")
		}
	}
}

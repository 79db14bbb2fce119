package main

import (
	_ "embed"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
)

var (
	//go:embed runtime.go.txt
	runtimeAddition []byte
	//go:embed maps.go.txt
	mapsAddition []byte
)

// An edit changes functions of Go's runtime. It has either a prologue, or a call with its replacement.
type edit struct {
	files    string // a pattern below GOROOT/src
	function string // empty for all functions
	prologue string // a statement that the function runs first
	call     string // the name of a function or method that it calls
	instead  string // the function to call instead; a receiver becomes its first argument
}

var edits = []edit{
	{files: "runtime/synctest.go", function: "synctestRun", prologue: "simBegin()"},

	// The keys of hash functions, the order of maps, math/rand, select, and timers of the same instant.
	{files: "runtime/rand.go", function: "bootstrapRand", prologue: "if true { return simStartupDraw() }"},
	{files: "runtime/rand.go", function: "rand", prologue: "if simControls(getg()) { return simDraw() }"},
	{files: "runtime/select.go", function: "selectgo", call: "cheaprandn", instead: "randn"},
	{files: "runtime/time.go", function: "maybeAdd", call: "cheaprand", instead: "simTimerOrder"},
	{files: "runtime/select.go", function: "selectgo", call: "blockTimerChan", instead: "simCases(scases).at(casi).blockTimers"},

	// The next goroutine is a random one, because a fixed order would hide races.
	{files: "runtime/proc.go", function: "runqput", prologue: "if next && simControls(gp) { next = simDraw()%4 != 0 }"},
	{files: "runtime/proc.go", function: "runqget", prologue: "simShuffle(pp)"},

	// Time slices and starving mutexes depend on the real clock. After a garbage collection, the run does not repeat anyway.
	{files: "runtime/proc.go", function: "retake", prologue: "if sim.enabled && memstats.numgc == 0 { return 0 }"},
	{files: "runtime/sema.go", function: "internal_sync_nanotime", prologue: "if simControls(getg()) { return 1 }"},

	// The order of maps whose keys contain pointers.
	{files: "runtime/alg.go", function: "typehash", prologue: "if hash, ok := simHash(t, p, h); ok { return hash }"},
	{files: "internal/runtime/maps/*.go", call: "Hasher", instead: "simHasher"},
	// The fast paths for keys of 64 bits hash a pointer themselves, without Hasher.
	{files: "internal/runtime/maps/runtime_fast64.go", function: "runtime_mapaccess2_fast64",
		prologue: "if simHashes(typ) { return runtime_mapaccess2(typ, m, abi.NoEscape(unsafe.Pointer(&key))) }"},
	{files: "internal/runtime/maps/runtime_fast64.go", function: "runtime_mapassign_fast64ptr",
		prologue: "if simHashes(typ) { return runtime_mapassign(typ, m, abi.NoEscape(unsafe.Pointer(&key))) }"},
}

// A splice replaces a range of a file.
type splice struct {
	from, to token.Pos
	text     string
}

// apply returns source with the edit, and the number of places that it changed. All lines keep their numbers.
func (e edit) apply(source []byte) (edited []byte, places int, err error) {
	file, err := parser.ParseFile(token.NewFileSet(), e.files, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, 0, err
	}
	var splices []splice
	for _, declaration := range file.Decls {
		if f, ok := declaration.(*ast.FuncDecl); ok && f.Body != nil && (e.function == "" || e.function == f.Name.Name) {
			splices = append(splices, e.splices(f.Body)...)
		}
	}
	slices.SortFunc(splices, func(a, b splice) int { return int(b.from - a.from) })
	for _, s := range splices {
		source = slices.Concat(source[:s.from-file.FileStart], []byte(s.text), source[s.to-file.FileStart:])
	}
	return source, len(splices), nil
}

func (e edit) splices(body *ast.BlockStmt) (all []splice) {
	if e.prologue != "" {
		return []splice{{body.Lbrace + 1, body.Lbrace + 1, e.prologue + ";"}}
	}
	for node := range ast.Preorder(body) {
		call, ok := node.(*ast.CallExpr)
		if !ok {
			continue
		}
		switch callee := call.Fun.(type) {
		case *ast.Ident:
			if callee.Name == e.call {
				all = append(all, splice{callee.Pos(), callee.End(), e.instead})
			}
		case *ast.SelectorExpr:
			if callee.Sel.Name == e.call {
				all = append(all, splice{call.Pos(), call.Pos(), e.instead + "("}, splice{callee.X.End(), call.Lparen + 1, ", "})
			}
		}
	}
	return all
}

// missing returns the error for an edit that changed nothing.
func (e edit) missing() error {
	if e.call != "" {
		return fmt.Errorf("%s lacks the expected call of %s", e.files, e.call)
	}
	return fmt.Errorf("%s has no function %s", e.files, e.function)
}

package report

import conformance "github.com/oncelog/oncelog/conformance"
import io "io"

type Change struct {
	ID     string
	Title  string
	Level  conformance.Level
	Before conformance.Verdict
	After  conformance.Verdict
	Why    string
	_      struct{}
}

func (Change) Worse() bool                                              { panic(0) }
func Diff(before conformance.Report, after conformance.Report) []Change { panic(0) }
func DiffMarkdown(w io.Writer, changes []Change) error                  { panic(0) }
func DiffText(w io.Writer, changes []Change) error                      { panic(0) }

var ErrNotAReport error

func FormNames() string { panic(0) }

var Forms map[string]Writer

func HTML(w io.Writer, r conformance.Report) error     { panic(0) }
func JUnit(w io.Writer, r conformance.Report) error    { panic(0) }
func Markdown(w io.Writer, r conformance.Report) error { panic(0) }
func Matrix(w io.Writer, reports []Named) error        { panic(0) }

type Named struct {
	Name   string
	Report conformance.Report
}

func Read(r io.Reader) (conformance.Report, error)                    { panic(0) }
func ReadFile(name string) (conformance.Report, error)                { panic(0) }
func WriteFile(name string, write Writer, r conformance.Report) error { panic(0) }

type Writer func(io.Writer, conformance.Report) error

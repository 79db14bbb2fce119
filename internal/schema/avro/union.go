package avro

import (
	"fmt"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/internal/schema/ordered"
)

// A choice is the branch of a union for a value.
type choice struct {
	branch    int
	named     bool  // the value is an object whose only key names the branch
	ambiguous bool  // several branches accept the value; err describes them
	err       error // why there is no branch
}

func (e *encoder) union(of *node, value *ordered.Value) error {
	chosen, tried := e.choose(of, value)
	switch {
	case e.trying && tried && (chosen.err == nil || chosen.ambiguous):
		return nil // An ambiguous part does not rule out the branch of an outer union, or another one would win by accident.
	case chosen.err != nil:
		return chosen.err
	case chosen.named:
		value = value.Members[0].Value
	}
	e.long(int64(chosen.branch))
	return e.write(of.branches[chosen.branch], value)
}

// choose returns the branch of the union of for a value, or a choice with an error if none or several fit. tried
// reports whether it has test-encoded the value with that branch, which it skips if there is only one candidate.
func (e *encoder) choose(of *node, value *ordered.Value) (chosen choice, tried bool) {
	if branch, isTime := e.timeBranch(of, value); isTime {
		return choice{branch: branch}, true
	}
	named := -1
	if len(value.Members) == 1 && !e.inDefault {
		if position, found := of.positions[value.Members[0].Key]; found {
			named = position
		}
	}
	switch candidates := of.byKind[value.Kind]; {
	case named < 0 && len(candidates) == 1:
		return choice{branch: candidates[0]}, false
	case named >= 0 && len(candidates) == 0:
		return choice{branch: named, named: true}, false
	case len(value.Items)+len(value.Members) == 0:
		return e.tryAll(of, value, named), true
	}
	// Without this cache, the work would double with each level of nested unions.
	key := attempt{of, value}
	chosen, known := e.choices[key]
	if !known {
		chosen = e.tryAll(of, value, named)
		if e.choices == nil || len(e.choices) >= maxChoices {
			e.choices = map[attempt]choice{}
		}
		e.choices[key] = chosen
	}
	return chosen, true
}

// timeBranch returns the branch of a union for a date or a time that is written as text, unless another branch accepts that text.
func (e *encoder) timeBranch(of *node, value *ordered.Value) (branch int, ok bool) {
	if value.Kind != ordered.String {
		return 0, false
	}
	for _, i := range of.byKind[ordered.Number] {
		if _, isTime := e.timeIn(of.branches[i], value); isTime {
			return i, !slices.ContainsFunc(of.byKind[ordered.String], func(j int) bool { return e.try(of.branches[j], value) == nil })
		}
	}
	return 0, false
}

// try returns the error that encoding value as the type of would cause, and discards the output.
func (e *encoder) try(of *node, value *ordered.Value) error {
	size, trying := len(e.out), e.trying
	e.trying = true
	e.steps -= 4 // most attempts fail, and an error takes longer than a value
	err := e.write(of, value)
	e.out, e.trying = e.out[:size], trying
	return err
}

// tryAll chooses the branch of a union by test-encoding the value: first with the branch at index named, unless that is
// negative, and then with the other candidates. A name takes precedence, so that Avro's own JSON encoding is always
// read correctly.
func (e *encoder) tryAll(of *node, value *ordered.Value, named int) choice {
	var namedErr error
	if named >= 0 {
		if namedErr = e.try(of.branches[named], value.Members[0].Value); namedErr == nil || isLimit(namedErr) {
			return choice{branch: named, named: true, err: namedErr}
		}
	}
	var fitting []int
	failure := &noBranchError{of: of, value: value}
	for _, i := range of.byKind[value.Kind] {
		switch err := e.try(of.branches[i], value); {
		case isLimit(err) || err == nil && e.inDefault:
			return choice{branch: i, err: err}
		case err == nil:
			fitting = append(fitting, i)
		case len(failure.causes) < 4:
			failure.causes = append(failure.causes, cause{of.branches[i], err})
		}
	}
	switch {
	case len(fitting) > 0:
		return prefer(of, value, fitting)
	case namedErr != nil:
		return choice{err: namedErr}
	}
	return choice{err: failure}
}

// prefer chooses among the branches in fitting, which all accept a value. If the value means the same in all of them,
// as 5 does in an int and in a long, it chooses the first that keeps all digits. Otherwise it returns an ambiguous
// choice with an error.
func prefer(of *node, value *ordered.Value, fitting []int) choice {
	if value.Kind == ordered.Number && len(fitting) > 1 {
		exact := slices.DeleteFunc(slices.Clone(fitting), func(i int) bool { return rounds(of.branches[i], value) })
		if len(exact) == 0 { // a float and a double
			return choice{branch: of.positions["double"]}
		}
		fitting = exact
	}
	first := of.branches[fitting[0]]
	// A string is a number only if no earlier branch takes it as it is.
	ambiguous := value.Kind == ordered.Object || value.Kind == ordered.String && (first.floating() || first.decimal())
	for _, i := range fitting {
		branch := of.branches[i]
		isTime := branch.isTime()
		ambiguous = ambiguous || isTime || branch.kind == "enum" || branch != first && branch.named() && first.named()
	}
	if !ambiguous || len(fitting) == 1 {
		return choice{branch: fitting[0]}
	}
	second := of.branches[fitting[1]]
	return choice{ambiguous: true, err: fmt.Errorf("%s is ambiguous: it fits the branches %.200s and %.200s of the union; "+
		"name one, as in {%.200q: ...}", excerpt(value), first.label(), second.label(), first.label())}
}

// A noBranchError reports that no branch of a union accepts a value.
type noBranchError struct {
	of     *node
	value  *ordered.Value
	causes []cause // of the first candidates
}

type cause struct {
	branch *node
	err    error
}

func (e *noBranchError) Error() string {
	var labels []string
	for _, branch := range e.of.branches[:min(len(e.of.branches), 20)] {
		labels = append(labels, fmt.Sprintf("%.200s", branch.label()))
	}
	if len(labels) < len(e.of.branches) {
		labels = append(labels, "...")
	}
	text := fmt.Sprintf("%s fits no branch of the union [%s]", excerpt(e.value), strings.Join(labels, ", "))
	for _, one := range e.causes {
		text += fmt.Sprintf("; as %.200s, %v", one.branch.label(), brief(one.err))
	}
	return text
}

// brief returns err without the per-branch causes of a value that fits no branch of a union, whose number could grow
// with each nested union. Other errors keep their text.
func brief(err error) error {
	switch err := err.(type) {
	case *pathError:
		return &pathError{field: err.field, item: err.item, err: brief(err.err)}
	case *noBranchError:
		return &noBranchError{of: err.of, value: err.value}
	}
	return err
}

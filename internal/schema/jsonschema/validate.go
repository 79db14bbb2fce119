package jsonschema

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/internal/schema/ordered"
)

// A record may take baseSteps, and stepsPerByte for each of its bytes. Nested branches could otherwise take exponential time.
const (
	baseSteps    = 1 << 22
	stepsPerByte = 64
)

// A rule is a schema in the form that validates records. It never changes after compile.
type rule struct {
	in      *resource // nil if it has no keywords
	checks  []check
	collect bool // it has unevaluatedProperties or unevaluatedItems
}

// A check validates a value against one keyword, and returns nil if it is valid.
type check func(v *validation, value *ordered.Value, seen evaluated) *violation

// evaluated marks the properties or items that a keyword has validated, by their position. It is nil if no keyword needs that.
type evaluated []bool

func (e evaluated) mark(position int) {
	if e != nil {
		e[position] = true
	}
}

// A violation describes why a value is not valid.
type violation struct {
	path    []string // from the value up to the record
	message string
}

func violated(message string) *violation {
	return &violation{message: message}
}

// below prepends step, the enclosing property or item, to the violation's location, and returns f. f may be nil.
func (f *violation) below(step string) *violation {
	if f != nil {
		f.path = append(f.path, step)
	}
	return f
}

func (f *violation) Error() string {
	if len(f.path) == 0 {
		return "the record " + f.message
	}
	path := slices.Clone(f.path)
	slices.Reverse(path)
	return fmt.Sprintf("the value at %.300q %s", "/"+strings.Join(path, "/"), f.message)
}

// A validation is the state of validating one record.
type validation struct {
	scope        []*resource // of the rules that are being applied, the outermost first
	steps        int         // remaining steps
	backtracking time.Duration
	err          error // a limit was reached, so there is no verdict
}

// validate returns an error if the JSON record violates the compiled schema r, or if a limit prevents a verdict. size,
// the record's length in bytes, sets the work limit.
func (r *rule) validate(record *ordered.Value, size int) error {
	v := &validation{steps: baseSteps + stepsPerByte*size}
	found := v.apply(r, record, nil)
	if v.err != nil {
		return fmt.Errorf("the record cannot be checked: %w", v.err)
	}
	if found != nil {
		return found
	}
	return nil
}

// spend subtracts steps from the remaining budget, and reports whether the validation may continue.
func (v *validation) spend(steps int) bool {
	v.steps -= steps
	if v.steps < 0 {
		v.stop(errors.New("the schema has too many branches"))
	}
	return v.err == nil
}

func (v *validation) stop(err error) {
	if v.err == nil {
		v.err = err
	}
}

// apply validates a value against the rule r, and returns the first violation or nil. If the value is valid, apply
// marks in seen the properties or items that the rule has evaluated.
func (v *validation) apply(r *rule, value *ordered.Value, seen evaluated) *violation {
	if len(v.scope) > maxDepth {
		v.stop(fmt.Errorf("more than %d schemas refer to each other", maxDepth))
	}
	var own evaluated
	if seen != nil || r.collect {
		own = make(evaluated, len(value.Members)+len(value.Items))
	}
	if !v.spend(1 + len(r.checks) + len(own)/8) {
		return violated("was not checked")
	}
	v.scope = append(v.scope, r.in)
	defer func() { v.scope = v.scope[:len(v.scope)-1] }()
	for _, check := range r.checks {
		if found := check(v, value, own); found != nil {
			return found
		}
	}
	for i := range seen {
		seen[i] = seen[i] || own[i]
	}
	return nil
}

// matches reports whether text contains a match of the regular expression p. If the pattern is unsupported or a limit
// is exceeded, it stops the validation with an error.
func (v *validation) matches(p *pattern, text string) bool {
	if !v.spend(1 + len(text)/16 + len(text)*p.instructions/4096) {
		return false
	}
	found, err := p.match(text, &v.backtracking)
	v.stop(err)
	return found
}

// identity returns a text that is the same for equal values, such as 1 and 1.0, and charges its size to the step budget.
func (v *validation) identity(value *ordered.Value) string {
	if v.err != nil {
		return ""
	}
	text := identity(value)
	v.spend(1 + len(text)/4)
	return text
}

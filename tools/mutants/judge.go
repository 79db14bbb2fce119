package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// The verdicts on a mutant.
const (
	found     = "found"
	survived  = "survived"
	unreached = "unreached"
)

// A judge runs stages against mutants. It stores each outcome, so that an interrupted measurement can continue.
type judge struct {
	dir     string // for the outcomes of this build
	run     func(s stage, env string) (failure string, err error)
	reached [][]byte // by stage and mutant
}

// stored returns the content of the named file in j.dir. If there is no such file, it first stores the result of compute.
func (j *judge) stored(name string, compute func() ([]byte, error)) ([]byte, error) {
	name = filepath.Join(j.dir, name)
	content, err := os.ReadFile(name)
	if !errors.Is(err, os.ErrNotExist) {
		return content, err
	}
	if content, err = compute(); err != nil {
		return nil, err
	}
	if err := os.WriteFile(name+".new", content, 0o644); err != nil {
		return nil, err
	}
	return content, os.Rename(name+".new", name)
}

// reach runs s without a mutant, which must pass. In the result, byte n is set if mutant n would have had an effect.
func (j *judge) reach(s stage, mutants int) ([]byte, error) {
	return j.stored("reached-"+s.name, func() ([]byte, error) {
		name := filepath.Join(j.dir, "mapped-"+s.name)
		if err := os.WriteFile(name, make([]byte, mutants+1), 0o644); err != nil {
			return nil, err
		}
		failure, err := j.run(s, "MUTANT_REACHED="+name)
		if failure != "" {
			err = errors.New(failure)
		}
		if err != nil {
			return nil, fmt.Errorf("the stage %s fails without a mutant: %w", s.name, err)
		}
		return os.ReadFile(name)
	})
}

// verdict runs the stages that reach the mutant, until one of them fails twice in a row, and returns that failure.
func (j *judge) verdict(m mutant) (verdict, failure string, err error) {
	verdict = unreached
	for i, s := range stages {
		tooExpensive := verdict == survived && !strings.HasPrefix(m.place, s.only)
		if j.reached[i][m.id] == 0 || tooExpensive {
			continue
		}
		verdict = survived
		confirmed, err := j.stored(fmt.Sprint(m.id, "-", s.name), func() ([]byte, error) {
			env := fmt.Sprint("MUTANT=", m.id)
			failure, err := j.run(s, env)
			if failure != "" && err == nil {
				failure, err = j.run(s, env)
			}
			return []byte(failure), err
		})
		if err != nil {
			return "", "", fmt.Errorf("mutant %d, stage %s: %w", m.id, s.name, err)
		}
		if len(confirmed) > 0 {
			return found, string(confirmed), nil
		}
	}
	return verdict, "", nil
}

// Mutants measures how many random changes to oncelog's code of idempotence and transactions the conformance suite finds.
//
// It builds one program, bin/mutants/oncelog, in which MUTANT=n switches on mutant n. For each mutant that it draws,
// it prints the id, the verdict, the case that failed, the place and the change. Run it with make mutants.
//
// A mutant makes a condition true or false, drops an operand, moves the boundary of a comparison, or removes a statement. The suite
// runs in stages. A stage is left out if the change would have had no effect in its run without a mutant.
//
// A mutant counts as found if a case fails, or if the broker dies twice in a row. The suite runs
// with --destructive and --restart, and without --strict. Only the area leader gets three brokers,
// only login, acl and quota get a login, and the slowest cases run only for some mutants.
package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
)

var (
	seed  = flag.Uint64("seed", 1, "of the draw")
	count = flag.Int("draw", 100, "how many mutants to draw, unless the arguments are ids of mutants")
	jobs  = flag.Int("jobs", 4, "how many brokers run at the same time")
)

func main() {
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	err := measure(ctx)
	if err != nil && ctx.Err() != nil {
		err = fmt.Errorf("interrupted; SEED=%d continues this draw", *seed)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		os.Exit(1)
	}
}

func measure(ctx context.Context) error {
	root, err := filepath.Abs("..")
	if err != nil {
		return err
	}
	all, files, err := mutateAll(os.DirFS(root), core)
	if err != nil {
		return err
	}
	chosen, err := choose(all, flag.Args())
	if err != nil {
		return err
	}
	program := filepath.Join(root, "bin", "mutants", "oncelog")
	if err := build(ctx, root, "./cmd/oncelog", program, files); err != nil {
		return err
	}
	j, err := newJudge(ctx, program, len(all))
	if err != nil {
		return err
	}
	return report(j, chosen)
}

// choose returns the mutants with the given ids or, without ids, a random draw.
func choose(all []mutant, ids []string) (chosen []mutant, err error) {
	for _, text := range ids {
		id, err := strconv.Atoi(text)
		if err != nil || id < 1 || id > len(all) {
			return nil, fmt.Errorf("the id of a mutant must be from 1 to %d, not %q", len(all), text)
		}
		chosen = append(chosen, all[id-1])
	}
	if len(chosen) > 0 {
		return chosen, nil
	}
	if *count < 1 || *count > len(all) {
		return nil, fmt.Errorf("DRAW must be from 1 to %d", len(all))
	}
	fmt.Printf("%d of %d mutants, drawn with SEED=%d\n", *count, len(all), *seed)
	for _, i := range rand.New(rand.NewPCG(*seed, 0)).Perm(len(all))[:*count] {
		chosen = append(chosen, all[i])
	}
	return chosen, nil
}

// newJudge returns a judge for program, after it has found out which mutants each stage reaches.
func newJudge(ctx context.Context, program string, mutants int) (*judge, error) {
	content, err := os.ReadFile(program)
	if err != nil {
		return nil, err
	}
	j := &judge{
		dir:     fmt.Sprintf("%s-%.6x", program, sha256.Sum256(fmt.Append(content, stages))),
		reached: make([][]byte, len(stages)),
		run: func(s stage, env string) (string, error) {
			failure, err := s.run(ctx, program, env)
			return failure, errors.Join(err, ctx.Err()) // Ctrl-C also ends the broker
		},
	}
	if err := os.MkdirAll(j.dir, 0o755); err != nil {
		return nil, err
	}
	return j, concurrently(len(stages), func(i int) (err error) {
		j.reached[i], err = j.reach(stages[i], mutants)
		return err
	})
}

// report prints the verdict on each mutant, and the totals if all have one.
func report(j *judge, chosen []mutant) error {
	var mu sync.Mutex // guards totals
	totals := map[string]int{}
	err := concurrently(len(chosen), func(i int) error {
		m := chosen[i]
		verdict, failure, err := j.verdict(m)
		if err != nil {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		totals[verdict]++
		fmt.Printf("%d\t%s\t%s\t%s\t%s\t%.120s\n", m.id, verdict, failure, m.place, m.change, m.code)
		return nil
	})
	if err == nil {
		fmt.Printf("found %d of %d; %d survived, and %d were not reached\n", totals[found], len(chosen), totals[survived], totals[unreached])
	}
	return err
}

// concurrently calls do with the numbers below n, and returns all errors.
func concurrently(n int, do func(int) error) error {
	errs, slots := make([]error, n), make(chan struct{}, max(1, *jobs))
	var calls sync.WaitGroup
	for i := range n {
		slots <- struct{}{}
		calls.Go(func() {
			errs[i] = do(i)
			<-slots
		})
	}
	calls.Wait()
	return errors.Join(errs...)
}

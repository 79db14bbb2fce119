package conformance

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// A suite is one run against one target.
type suite struct {
	config  Config
	cases   []Case // selected by the Config, in the order of Cases
	run     string
	cluster atomic.Pointer[cluster]
	target  *target
	tries   atomic.Int64 // number of cases started so far

	producerIDs  idSet
	failureKinds failureKinds
	restartErr   error // wraps ErrRestart if a round could not crash the broker
	storesData   bool  // the broker has returned from a crash with data, so a later loss of all data is a failure

	recording bool // results keep the data that Record needs
}

// open selects the conformance cases, connects to the broker under test, starting it with config.Start if it does not
// respond, and returns the suite for the run. It changes nothing on the broker.
func open(ctx context.Context, config Config) (*suite, error) {
	cases, err := config.selected()
	if err != nil {
		return nil, err
	}
	config.Timeout = cmp.Or(config.Timeout, time.Minute)
	config.Repeat, config.Parallel = max(1, config.Repeat), max(1, config.Parallel)
	var id [4]byte
	if _, err := rand.Read(id[:]); err != nil {
		return nil, err
	}
	s := &suite{config: config, cases: cases, run: hex.EncodeToString(id[:]), target: newTarget(config.Start)}
	c, err := openCluster(ctx, config)
	if err != nil && config.Start != "" && !errors.Is(err, ErrRemote) {
		c, err = s.target.start(ctx, config)
	}
	if err != nil {
		s.target.stop()
		return nil, err
	}
	s.cluster.Store(c)
	return s, nil
}

// selected returns the cases that c's filter and shard select, in the order of Cases, or an error if c is invalid.
func (c Config) selected() ([]Case, error) {
	if err := c.check(); err != nil {
		return nil, err
	}
	if c.Explore > 0 {
		return nil, nil
	}
	cases, err := Select(Cases(), c.Filter)
	if c.Restart == nil && len(c.Filter) == 0 {
		cases = slices.DeleteFunc(cases, Case.needsCrash)
	}
	return c.Shard.of(cases), err
}

// Plan inspects the broker under test and reports, for each selected conformance case, whether Run would run it
// (Planned) or skip it (Skip, with the reason). It changes nothing on the broker.
func Plan(ctx context.Context, config Config) (_ Report, err error) {
	s, err := open(ctx, config)
	if err != nil {
		return Report{}, err
	}
	defer func() { err = errors.Join(err, s.close(ctx)) }()
	report := s.report()
	for i, c := range s.cases {
		report.Results[i] = s.result(c, Planned, "")
		if reason := s.missing(c); reason != "" {
			report.Results[i] = s.result(c, Skip, reason)
		}
	}
	return report, nil
}

// Run runs the selected conformance cases against the broker that config names, and returns the report. An error means
// that the run could not be completed, or is ErrStillRunning; failed cases appear only in the report.
func Run(ctx context.Context, config Config) (_ Report, err error) {
	s, err := open(ctx, config)
	if err != nil {
		return Report{}, err
	}
	defer func() { err = errors.Join(err, s.close(ctx)) }()
	report := s.report()
	out := &progress{w: config.Progress, status: config.Status, total: len(s.cases) * s.config.Repeat}
	out.write(report.head())
	if config.Explore > 0 {
		report.Results = s.explore(ctx, out)
	} else {
		report.Results = s.repeat(ctx, out)
	}
	report.Seconds = time.Since(report.Started).Seconds()
	out.write(report.tail())
	return report, errors.Join(ctx.Err(), s.restartErr, out.err)
}

// repeat runs all rounds, or fewer if no more cases can run, and returns the worst result of each case.
func (s *suite) repeat(ctx context.Context, out *progress) []Result {
	results := make([]Result, len(s.cases))
	for round := range s.config.Repeat {
		for i, r := range s.round(ctx, uint64(round), out) {
			results[i].add(r)
		}
		if ctx.Err() != nil || s.target.lost() {
			break
		}
	}
	return results
}

// explore runs rounds of new seeds until Config.Explore has passed, or the run cannot go on.
func (s *suite) explore(ctx context.Context, out *progress) (results []Result) {
	const lastSeed = 90_000_000 // keeps the ids within idWidth
	const maxWorkers = 250      // bounds the cases of a round, which are all in memory
	size := 4 * min(s.config.Parallel, maxWorkers)
	if s.config.Restart != nil {
		size = max(size, 100) // a restart can take a minute
	}
	seed := recordedSeeds + 1 + mathrand.NewPCG(cmp.Or(s.config.Seed, mathrand.Uint64()), 0).Uint64()%lastSeed
	for began := time.Now(); ; {
		s.cases = nil
		for ; len(s.cases) < size; seed++ {
			s.cases = append(s.cases, seedCase(seed))
		}
		out.total += size
		results = append(results, s.repeat(ctx, out)...)
		if time.Since(began) >= s.config.Explore || ctx.Err() != nil || s.restartErr != nil || s.target.lost() {
			return results
		}
	}
}

// report returns a Report for this run with a zero Result for each case.
func (s *suite) report() Report {
	return Report{
		Schema: SchemaVersion, Suite: Version, Program: s.config.Program, Run: s.run, Seed: s.config.Seed, Started: time.Now().UTC(),
		Target: s.cluster.Load().target(s.config.Brokers), Results: make([]Result, len(s.cases)),
	}
}

// round runs every case once and returns the results in the order of s.cases. It first runs most cases concurrently.
// Then it runs, one at a time, the cases during which the tested broker died, those marked Alone, and the destructive
// ones, which are last in the list. The argument round seeds the shuffle of the concurrent cases, if the Config has a
// Seed. The crash comes at the end, so that a failed restart costs no other result.
func (s *suite) round(ctx context.Context, round uint64, out *progress) []Result {
	results := make([]Result, len(s.cases))
	var together, alone, crashing []int
	for i, c := range s.cases {
		switch {
		case s.sharesCrash(c):
			crashing = append(crashing, i)
		case c.Destructive || c.Alone:
			alone = append(alone, i)
		default:
			together = append(together, i)
		}
	}
	if s.config.Seed != 0 {
		mathrand.New(mathrand.NewPCG(s.config.Seed, round)).Shuffle(len(together), func(i, j int) {
			together[i], together[j] = together[j], together[i]
		})
	}
	again := s.parallel(ctx, together, results, out)
	s.rerunInterrupted(ctx, again, results, out)
	for _, i := range alone {
		out.starts(s.cases[i])
		results[i], _ = s.judge(ctx, s.cases[i])
		out.ends(results[i], s.config.Brokers)
	}
	s.acrossCrash(ctx, crashing, results, out)
	return results
}

// rerunInterrupted runs the cases during which the tested broker died again, one at a time, to find the one that causes
// the crash, and replaces their results. If none of the cases that a crash interrupted repeats it, the last of them
// keeps its failure, so that every crash fails the run.
func (s *suite) rerunInterrupted(ctx context.Context, indexes []int, results []Result, out *progress) {
	slices.Sort(indexes)
	pending := map[int]int{}   // by generation, the number of cases that have not run again
	repeated := map[int]bool{} // by generation, whether one of them has repeated the crash
	for _, i := range indexes {
		pending[results[i].generation]++
	}
	for _, i := range indexes {
		generation := results[i].generation
		out.starts(s.cases[i])
		r, _ := s.judge(ctx, s.cases[i])
		pending[generation]--
		repeated[generation] = repeated[generation] || r.targetDied()
		if pending[generation] > 0 || repeated[generation] {
			results[i] = r
		} else {
			results[i].Reason = "the broker died during this case; no case repeated that alone, so another may have caused it"
		}
		out.ends(results[i], s.config.Brokers)
	}
}

// parallel runs the cases with the given indexes concurrently and stores their results. It returns the indexes of the
// cases that must run again, because the tested broker died and was restarted while they ran.
func (s *suite) parallel(ctx context.Context, indexes []int, results []Result, out *progress) (again []int) {
	var mu sync.Mutex
	s.concurrently(indexes, func(i int) {
		out.starts(s.cases[i])
		r, died := s.judge(ctx, s.cases[i])
		results[i] = r
		if !died {
			out.ends(r, s.config.Brokers)
			return
		}
		mu.Lock()
		defer mu.Unlock()
		again = append(again, i)
	})
	return again
}

// concurrently calls do for each index, with at most Config.Parallel calls at a time, and waits for all of them.
func (s *suite) concurrently(indexes []int, do func(int)) {
	queue := make(chan int)
	var workers sync.WaitGroup
	for range min(s.config.Parallel, len(indexes)) {
		workers.Go(func() {
			for i := range queue {
				do(i)
			}
		})
	}
	for _, i := range indexes {
		queue <- i
	}
	close(queue)
	workers.Wait()
}

// progress serializes the output of the workers and keeps the first write error.
type progress struct {
	mu                  sync.Mutex // guards the fields below
	w, status           io.Writer
	done, total, failed int
	err                 error
}

// eraseLine is the escape sequence that clears the status line of a terminal.
const eraseLine = "\r\x1b[K"

func (p *progress) write(text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.writeLocked(text)
}

func (p *progress) writeLocked(text string) {
	if p.status != nil && p.err == nil {
		_, p.err = io.WriteString(p.status, eraseLine)
	}
	if p.w != nil && p.err == nil {
		_, p.err = io.WriteString(p.w, text)
	}
}

func (p *progress) starts(c Case) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.printStatusLocked(c.ID)
}

func (p *progress) ends(r Result, brokers []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.done++
	if r.Verdict.bad() {
		p.failed++
	}
	if !r.NotRun { // the summary counts them
		p.writeLocked(r.Text(brokers))
	}
	p.printStatusLocked(r.ID)
}

// printStatusLocked rewrites the status line with the counts and the id of the current case. The caller must hold p.mu.
func (p *progress) printStatusLocked(id string) {
	if p.status != nil && p.err == nil {
		_, p.err = fmt.Fprintf(p.status, "%s%d of %d, %d failed, at %s", eraseLine, p.done, p.total, p.failed, id)
	}
}

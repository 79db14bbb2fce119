package plan

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

const (
	// stepsPerRound is how many steps with the same name count as the work on one record, if the steps name no records.
	stepsPerRound = 4
	// unnamedRounds is how many rounds of steps without a name are tried: a login takes some of them.
	unnamedRounds = 3
	// encryptedSteps is how many steps count as the first record's if TLS hides them: a handshake, a login and a transaction.
	encryptedSteps = 12
)

// A ServiceStep is a step at a service of --uses at which failures are tried.
type ServiceStep struct {
	story.Step
	Round int  `json:"round"`          // 0 for the work on the first record, 1 for the second
	Main  bool `json:"main,omitempty"` // it is the service's first write that belongs to a record

	Opens  bool `json:"opens,omitempty"`  // no earlier request to any of the services belongs to a record
	Begins bool `json:"begins,omitempty"` // it is the first change of a transaction, or a write outside one
	Ends   bool `json:"ends,omitempty"`   // it makes such a write durable
}

// ServiceSteps selects from story, the recorded traffic of a run, the requests to the given non-Kafka services at which
// failures are injected: those of the work on the first two records, and the first of each command. It omits what a
// driver sends when it connects. encrypted lists the services that use TLS.
func ServiceSteps(lines []story.Line, services, encrypted []string) (all []ServiceStep) {
	opening := slices.IndexFunc(lines, func(l story.Line) bool { return l.API == story.APIRequest && l.BelongsToRecord() })
	for _, service := range services {
		requests := slices.DeleteFunc(slices.Clone(lines), func(l story.Line) bool { return !isStepAt(&l, service) })
		setup, main := setupSteps(requests), firstRecordWrite(requests)
		isSetup := func(l story.Line) bool { return l.Steps[0].Nth <= setup[l.Steps[0].Kind()] }
		begins, ends := distinctWrites(slices.DeleteFunc(requests, isSetup))
		keyed := slices.ContainsFunc(lines, func(l story.Line) bool { return l.Service == service && l.Record != "" })
		var records []string
		produced := 0
		for i := range lines {
			l := &lines[i]
			if l.API == "Produce" && !keyed {
				produced++
			}
			if !isStepAt(l, service) {
				continue
			}
			if l.Record != "" && !slices.Contains(records, l.Record) && len(records) <= 2 {
				records = append(records, l.Record)
			}
			step := l.Steps[0]
			nth := step.Nth - setup[step.Kind()]
			round := max(len(records)-1, produced-1, (nth-1)/stepsPerRound)
			switch {
			case nth < 1: // the driver is still connecting
			case nth == 1, step == main, begins[step], ends[step], nth <= encryptedSteps && slices.Contains(encrypted, service):
				all = append(all, ServiceStep{Step: step, Main: step == main, Opens: i == opening, Begins: begins[step], Ends: ends[step]})
			case round < 2, !step.IsNamed() && !keyed && round < unnamedRounds:
				all = append(all, ServiceStep{Step: step, Round: round})
			}
		}
	}
	return all
}

// SeparateRecords returns a copy of lines in which the records of one key have different names, so that the plan does not take
// them for one record with many writes. records has their number for each key. The requests for a key at a service are divided
// evenly among its records, unless there are fewer requests than records, as with batches.
func SeparateRecords(lines []story.Line, records map[string]int) []story.Line {
	type work struct{ service, key string }
	requests := map[work][]int{}
	for i := range lines {
		if l := &lines[i]; l.Record != "" && isStepAt(l, l.Service) {
			of := work{l.Service, l.Record}
			requests[of] = append(requests[of], i)
		}
	}
	lines = slices.Clone(lines)
	for of, indexes := range requests {
		if len(indexes) < records[of.key] {
			continue
		}
		for nth, i := range indexes {
			lines[i].Record = fmt.Sprint(of.key, " ", nth*records[of.key]/len(indexes))
		}
	}
	return lines
}

func isStepAt(l *story.Line, service string) bool {
	return l.Service == service && len(l.Steps) > 0 && l.AnsweredMs > 0
}

// setupSteps returns how many steps of each kind precede the work in the requests to one service. The work begins with the
// first request that belongs to a record, and includes those directly before it whose kind recurs later, such as a BEGIN.
func setupSteps(requests []story.Line) map[story.Step]int {
	start := max(slices.IndexFunc(requests, func(l story.Line) bool { return l.BelongsToRecord() }), 0)
	recurs := map[story.Step]bool{}
	for _, l := range requests[start:] {
		recurs[l.Steps[0].Kind()] = true
	}
	for start > 0 && recurs[requests[start-1].Steps[0].Kind()] {
		start--
	}
	setup := map[story.Step]int{}
	for _, l := range requests[:start] {
		setup[l.Steps[0].Kind()] = l.Steps[0].Nth
	}
	return setup
}

// firstRecordWrite returns the first write that belongs to a record in the requests to one service, or the zero Step.
func firstRecordWrite(requests []story.Line) story.Step {
	for i, l := range requests {
		if isWrite(requests, i) {
			return l.Steps[0]
		}
	}
	return story.Step{}
}

// IsFirst reports whether step is the first of its kind in the program's work. A driver may have sent others when it connected.
func (l *Learned) IsFirst(step story.Step) bool {
	first := slices.IndexFunc(l.ServiceSteps, func(s ServiceStep) bool { return s.Kind() == step.Kind() })
	return step.Nth == 1 || step.IsWrite() || first >= 0 && l.ServiceSteps[first].Step == step
}

// atServices returns ranked candidate failures of kind k at the program's requests to the services of --uses. Earlier
// requests rank first. Those that only read, or that name no command or record and may be logins or pings, rank later.
func (k *Kind) atServices(l *Learned, s *config.Settings, random *rand.Rand) (all []candidate) {
	position := map[string]float64{}
	for _, step := range l.ServiceSteps {
		isFirstWrite := l.IsFirst(step.Step) && step.IsNamed() && !step.OnlyReads()
		isMain := step.Step == l.mainStep(step.Service) || isFirstWrite && (k.everyWrite || k.Survived && !k.Long && step.Target != "")
		byDefault := defaultPoints[k.act]&l.servicePoints(step) != 0
		anywhere := !k.slow && !k.everyWrite
		if fits := anywhere || isMain || byDefault; !fits || !k.isTriedAt(&step.Step, l, s) {
			continue
		}
		rank := float64(k.priorities[story.APIRequest]) + 7*float64(step.Round) + random.Float64()
		if step.Round == 0 && step.Word != "COMMIT" && !step.OnlyReads() { // a commit is the most informative step, wherever it stands
			rank += position[step.Service]
			position[step.Service] += 0.3
		}
		if !step.IsNamed() && slices.ContainsFunc(l.ServiceSteps, func(o ServiceStep) bool { return o.Service == step.Service && o.IsNamed() }) {
			rank += 4
		}
		if step.OnlyReads() {
			rank += 4
		}
		all = append(all, candidate{Act: k.act, Step: step.Step, rank: rank, byDefault: byDefault})
	}
	return all
}

// mainStep returns the request to service at which time-consuming failures are injected: the first write that belongs to
// a record, or else the first request that may write, or else the first one.
// Only a pause between a check and its write shows that two instances can both pass the check.
func (l *Learned) mainStep(service string) (main story.Step) {
	if at := slices.IndexFunc(l.ServiceSteps, func(s ServiceStep) bool { return s.Service == service && s.Main }); at >= 0 {
		return l.ServiceSteps[at].Step
	}
	for _, step := range l.ServiceSteps {
		if step.Service != service {
			continue
		}
		if step.IsNamed() && !step.OnlyReads() {
			return step.Step
		}
		if main == (story.Step{}) {
			main = step.Step
		}
	}
	return main
}

package conformance

import "slices"

// A case compares the records that consumers get with those that the broker has acknowledged. The level SHOULD does not
// excuse a difference there, so the expected records must follow from the broker's own responses: a batch that it has
// rejected is not expected, even if Kafka accepts it.

// acknowledged holds the values of the records that the broker has accepted, in order.
type acknowledged []string

// add appends the values of a batch if it was accepted.
func (a *acknowledged) add(accepted bool, values ...string) {
	if accepted {
		*a = append(*a, values...)
	}
}

// readBack calls run, which reads acknowledged records or waits for them. If its last check fails, or ends the case,
// that check gets WrongRecords.
func (t *T) readBack(run func()) {
	first := len(t.checks)
	defer func() {
		if len(t.checks) > first {
			last := &t.checks[len(t.checks)-1]
			last.WrongRecords = !last.OK && !last.Setup
		}
	}()
	run()
}

// delivers checks that a read_committed consumer gets exactly these values from p.
func (t *T) delivers(what string, p partition, want []string) {
	t.readBack(func() { t.equal(what, t.committed(p), want) })
}

// deliversCount checks that a read_committed consumer gets n records from p.
func (t *T) deliversCount(what string, p partition, n int) {
	t.readBack(func() { t.equal(what, len(t.committed(p)), n) })
}

// stores checks that the batches of p, which may be compressed, have n records, and returns the batches.
func (t *T) stores(p partition, n int) (all []stored) {
	t.readBack(func() {
		all = t.log(p)
		records := 0
		for _, b := range all {
			records += int(b.NumRecords)
		}
		t.equal("records stored", records, n)
	})
	return all
}

// awaitCommit waits until no open transaction hides the records of an acknowledged commit in p.
func (t *T) awaitCommit(p partition) { t.readBack(func() { t.stable(p) }) }

func hasWrongRecords(checks []Check) bool {
	return slices.ContainsFunc(checks, func(c Check) bool { return c.WrongRecords })
}

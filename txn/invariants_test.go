package txn

import (
	"errors"
	"math"
	"slices"

	"github.com/oncelog/oncelog/protocol/record"
)

// checkInvariants fails the test if the states in the coordinator's log break an invariant of Transaction. Those about
// markers are checked by TestModel and TestChaos themselves.
func (w *world) checkInvariants() {
	w.t.Helper()
	newest := map[string]*Transaction{}
	for _, b := range w.p.Batches() {
		for r, err := range b.Records(new(record.Buffers)) {
			if err != nil {
				w.t.Fatal(err)
			}
			id, t, err := Decode(r) // which rejects Dead and PrepareEpochFence
			if err != nil {
				w.t.Fatal(err)
			}
			if err := checkStored(newest[id], t); err != nil {
				w.t.Fatalf("broken invariant: %v\n%s was %+v\nand is %+v", err, id, newest[id], t)
			}
			newest[id] = t
		}
	}
}

// checkStored checks the state t, which is stored after the state before. Each is nil if the id is unknown then.
func checkStored(before, t *Transaction) error {
	switch {
	case t == nil && before != nil && !before.State.isFinished():
		return errors.New("an id expires before its transaction has ended")
	case t == nil:
		return nil
	case t.State.isFinished() && len(t.Participants) > 0:
		return errors.New("there are participants, but no transaction")
	case t.NextProducerID != NoProducerID && !(t.State.isPrepared() && t.ClientVersion == TV2 && t.ProducerEpoch > LastEpoch):
		return errors.New("there is a next producer id, but no end at the last epoch")
	case before == nil:
		return nil
	}
	return errors.Join(checkTransition(before, t), checkEpochs(before, t))
}

func checkTransition(before, t *Transaction) error {
	switch {
	case (before.State == PrepareCommit) != (t.State == CompleteCommit), (before.State == PrepareAbort) != (t.State == CompleteAbort):
		return errors.New("a Prepare state and its Complete state do not follow each other")
	case before.State == Ongoing && !t.has(before.Participants):
		return errors.New("a participant is dropped before its marker")
	case t.State.isPrepared() && !slices.Equal(t.Participants, before.Participants):
		return errors.New("the end changes the participants")
	}
	return nil
}

func checkEpochs(before, t *Transaction) error {
	bump := int(t.ProducerEpoch) - int(before.ProducerEpoch)
	switch {
	case t.ProducerID != before.ProducerID:
		if before.ProducerEpoch < LastEpoch || t.ProducerEpoch != 0 || t.State == Ongoing || t.State.isPrepared() {
			return errors.New("the producer id is replaced at the wrong time, or does not begin with epoch 0")
		}
	case bump != 0 && bump != 1:
		return errors.New("the epoch falls or jumps")
	case bump != 0 && (t.State == Ongoing || before.State.isPrepared()):
		return errors.New("the epoch changes during a transaction")
	case bump == 0 && t.State.isPrepared() && t.ClientVersion == TV2 && t.ProducerEpoch != math.MaxInt16:
		return errors.New("an end of TV2 keeps the epoch")
	}
	return nil
}

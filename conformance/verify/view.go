package verify

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

// Limits of a visualization. Its search stores every operation in every state, so its memory grows with the square of their number.
const (
	drawnOperations = 2000
	drawTime        = 10 * time.Second
)

// unknown is the register's value before the first operation that is drawn.
const unknown = math.MinInt64

// register is the model of a group's committed offset of one partition: a read returns the last value written.
var register = porcupine.Model{
	Init: func() any { return int64(-1) },
	Step: func(state, input, _ any) (bool, any) {
		o := input.(registerOperation)
		return o.set || state == o.offset || state == int64(unknown), o.offset
	},
	DescribeOperation: func(input, _ any) string {
		if o := input.(registerOperation); o.set {
			return fmt.Sprintf("commit %d", o.offset)
		}
		return fmt.Sprintf("fetch: %d", input.(registerOperation).offset)
	},
}

// porcupineOperations converts register operations to porcupine's type.
func porcupineOperations(operations []registerOperation) []porcupine.Operation {
	all := make([]porcupine.Operation, len(operations))
	for i, o := range operations {
		all[i] = porcupine.Operation{ClientId: o.client, Input: o, Call: int64(o.call), Return: int64(o.returned)}
	}
	return all
}

// ErrNothingToDraw indicates that a history has no committed offset.
var ErrNothingToDraw = errors.New("the history has no commit, include or position events")

// ViewRegisters writes an HTML visualization of the commits and fetches of one committed offset, and returns a
// description of its group and partition. It chooses the first that is not linearizable, or else the one with the most
// operations. If there are too many, it draws only the last ones before the unexplained fetch, or before the end.
func ViewRegisters(w io.Writer, h History) (string, error) {
	all := newIndex(h).operations()
	var best groupPartition
	var drawn []registerOperation
	for _, p := range slices.SortedFunc(maps.Keys(all), groupPartition.compare) {
		operations := all[p]
		if unexplained, _ := linearize(operations, registerBounds); unexplained >= 0 {
			best, drawn = p, until(operations, operations[unexplained].returned)
			break
		}
		if len(operations) > len(drawn) {
			best, drawn = p, operations
		}
	}
	if len(drawn) == 0 {
		return "", ErrNothingToDraw
	}
	what, model := fmt.Sprintf("group %s, %s", best.group, best.partition), register
	if before := len(drawn) - drawnOperations; before > 0 {
		what += fmt.Sprintf(", without the first %d commits and responses", before)
		drawn, model.Init = drawn[before:], func() any { return int64(unknown) }
	}
	_, info := porcupine.CheckOperationsVerbose(model, porcupineOperations(drawn), drawTime)
	return what, porcupine.Visualize(model, info, w)
}

// until returns the prefix of the sorted operations that started at or before the position then.
func until(operations []registerOperation, then int) []registerOperation {
	for i, o := range operations {
		if o.call > then {
			return operations[:i]
		}
	}
	return operations
}

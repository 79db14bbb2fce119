package main

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/oncelog/oncelog/tools/interop/internal/driver"
	"github.com/oncelog/oncelog/tools/interop/internal/harness"
)

// An application is a program of a hazard. It adds all that it sends, gets and does to the history.
type application struct {
	*harness.Program
	scene   *scene
	current *transaction // nil without transactions
	pending []int64      // the inputs that it has got and not yet taken
}

func (s *scene) application(settings driver.Settings) *application {
	settings.Topic, settings.Input, settings.Partitions = cmp.Or(settings.Topic, output), topic, 2
	settings.Safest, s.history.uncommitted = !settings.Uncommitted, settings.Uncommitted
	settings.TransactionMillis = cmp.Or(settings.TransactionMillis, int(cellTimeout.Milliseconds()))
	return &application{Program: s.Start(s.client, settings), scene: s}
}

// writer starts an application with a producer.
func (s *scene) writer(idempotent bool, settings driver.Settings) *application {
	a := s.application(settings)
	a.do("producer", s.Server.Bootstrap, idempotent)
	return a
}

// transactor starts an application with a transactional producer.
func (s *scene) transactor(settings driver.Settings) *application {
	settings.TransactionalID = cmp.Or(settings.TransactionalID, transactionalID)
	return s.writer(true, settings)
}

const transactionalID = "pay-1"

// join opens a consumer in the group billing.
func (a *application) join() *application {
	a.do("consumer", a.scene.Server.Bootstrap, classic, billing, earliest, noSeek)
	return a
}

// try executes a command, and returns the error that the library has reported.
func (a *application) try(words ...any) error {
	h := &a.scene.history
	out, err := a.Try(words...)
	for _, value := range out.Acked {
		if a.current == nil {
			h.trusted = append(h.trusted, shortened(value))
		}
	}
	for _, at := range out.Got {
		a.pending = append(a.pending, at.Offset)
		h.got[inputAt(at.Offset)]++
	}
	return err
}

func (a *application) do(words ...any) {
	must(fmt.Sprint("the client's command ", words[0]), a.try(words...))
}

// stream sends values this many milliseconds apart. The last digit of a value is its partition.
func (a *application) stream(pause int, values ...string) error {
	for _, value := range values {
		a.scene.history.sent = append(a.scene.history.sent, shortened(value))
		if a.current != nil {
			a.current.values = append(a.current.values, shortened(value))
		}
	}
	return a.try("send", pause, strings.Join(values, " "))
}

func (a *application) send(value string) { must("send", a.stream(0, value)) }

// begin begins a transaction, and sends its first value.
func (a *application) begin(value string) error {
	a.current = &transaction{state: open}
	a.scene.history.transactions = append(a.scene.history.transactions, a.current)
	if err := a.try("begin"); err != nil {
		return err
	}
	return a.stream(0, value)
}

const noOffset = -1

// commit commits the transaction, with an offset of the input or noOffset.
func (a *application) commit(offset int64) error {
	err := a.try("commit-transaction", offset)
	if err == nil {
		a.current.state = committed
	}
	return err
}

func (a *application) abort() error {
	a.current.state = aborted
	return a.try("abort")
}

// transact commits a transaction with one value.
func (a *application) transact(value string, offset int64) error {
	if err := a.begin(value); err != nil {
		return err
	}
	return a.commit(offset)
}

// next returns the offset of the next input.
func (a *application) next() int64 {
	for len(a.pending) == 0 {
		a.do("poll")
	}
	offset := a.pending[0]
	a.pending = a.pending[1:]
	return offset
}

// work returns the result and the offset of the next input.
func (a *application) work() (result string, offset int64) {
	offset = a.next()
	a.scene.history.processed = append(a.scene.history.processed, offset)
	return resultOf(offset), offset
}

// workTo commits a transaction with the result and the offset of each input, up to last.
func (a *application) workTo(last int64) {
	for done := false; !done; {
		result, offset := a.work()
		must("commit a result", a.transact(result, offset+1))
		done = offset >= last
	}
}

package pages

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// A visitStep is something that a user can do. weight is its chance among the steps that are possible.
type visitStep struct {
	weight   int
	possible func(*commandReport) bool
	do       func(*visit)
}

func atAnyTime(*commandReport) bool { return true }

func hasFailedBroker(r *commandReport) bool { return len(r.brokers("up")) < len(r.Nodes) }

var visitSteps = []visitStep{
	{12, (*commandReport).responds, (*visit).send},
	{12, (*commandReport).hasOpenTransaction, (*visit).endTransaction},
	{5, atAnyTime, (*visit).pressFault},
	{2, func(r *commandReport) bool { return len(r.waiting()) > 0 }, (*visit).removeRule},
	{4, atAnyTime, (*visit).breakBroker},
	{14, hasFailedBroker, (*visit).repairBroker},
	{4, (*commandReport).hasRecords, (*visit).moveGroup},
	{2, (*commandReport).hasTopic, (*visit).deleteOnPage},
	{3, (*commandReport).hasRecords, (*visit).chooseBatch},
	{3, atAnyTime, (*visit).changeView},
	{2, atAnyTime, (*visit).reload},
	{2, atAnyTime, (*visit).changeTab},
	{2, atAnyTime, (*visit).restart},
	{2, (*commandReport).responds, (*visit).reset},
	{1, (*commandReport).hasTopic, (*visit).deleteByCommand},
	{3, (*commandReport).responds, (*visit).useOtherTopics},
	{3, (*commandReport).allowsHold, (*visit).reloadDuringHeldSend},
	{3, (*commandReport).hasTopic, (*visit).failInDialog},
	{3, atAnyTime, (*visit).changeRules},
	{2, (*commandReport).hasTopic, (*visit).produce},
	{2, (*commandReport).hasTopic, (*visit).seek},
	{9, (*commandReport).allowsBurst, (*visit).burst},
	{14, (*commandReport).isLong, (*visit).pageBack},
}

// oneOf returns a random element.
func oneOf[T any](v *visit, all ...T) T { return all[v.random.IntN(len(all))] }

// clicks returns the number of clicks of a press: some are double clicks.
func (v *visit) clicks() int { return oneOf(v, 1, 1, 1, 2) }

func (v *visit) showLogs() {
	if v.look(v.tab).View != "logs" {
		v.press("header a", "Logs and faults", 1)
	}
}

// showRecords opens a topic or a group in the view of records.
func (v *visit) showRecords(name string) {
	if v.look(v.tab).View == "logs" {
		v.press("header a", "Records", 1)
	}
	v.press("#nav a", name, 1)
}

// unfold shows the logs, and presses a button that shows more controls, unless it has been pressed.
func (v *visit) unfold(scope, name string) {
	v.showLogs()
	v.press(scope, "", 0)
	v.tryPress(v.tab, scope+"[aria-expanded=false]", name, 1)
}

// newValue returns a value that no other step sends.
func (v *visit) newValue(kind string) string {
	value := fmt.Sprint(kind, len(v.history), "x")
	if len(v.report.Nodes) == 1 && len(v.report.waiting()) == 0 { // in a cluster, any election can cause a retry
		v.sentOnce = append(v.sentOnce, value)
	}
	return value
}

func (v *visit) hasRecord(prefix string) bool {
	return slices.ContainsFunc(v.report.records, func(r reportedRecord) bool { return strings.HasPrefix(r.Value, prefix) })
}

// fillSend fills in the form of the view of logs. The topic may exist from now on.
func (v *visit) fillSend(topic, value, partition string, idempotent bool, transaction string) {
	v.tell("fill in %s, the value %s, the partition %s, idempotent %t, the transaction %q", topic, value, partition, idempotent, transaction)
	v.unfold("#sending button[aria-expanded]", "More options")
	v.fill("Topic", topic)
	v.fill("Value", value+"{n}")
	v.fill("Partition", partition)
	v.fill("Transaction", "")
	v.fill("Idempotent", idempotent)
	v.fill("Transaction", transaction)
	v.created[topic] = true
}

func (v *visit) send() { v.sendIn(oneOf(v, "", "", "", "commit", "abort", "open", "open")) }

// sendIn sends a record with a choice of the field Transaction.
func (v *visit) sendIn(transaction string) {
	idempotent, kind := oneOf(v, true, false), "plain"
	if transaction != "" {
		idempotent, kind = true, "txn"
	}
	value, partition := v.newValue(kind), "-1"
	if v.report.hasTopic() {
		partition = strconv.Itoa(v.random.IntN(len(v.report.partitions)))
	}
	v.fillSend(topic, value, partition, idempotent, transaction)
	v.press("#sending button", "Send", v.clicks())
	if v.isOrphan && transaction != "" {
		v.expect("no record, and the advice to abort", func(s visitScreen) bool { return s.advisesAbort() && !v.hasRecord(value) })
		return
	}
	mayFail := v.isDoomed && transaction != ""
	v.isDoomed = v.isDoomed && !mayFail
	v.expect("the record, and a response", func(s visitScreen) bool {
		if s.Refused {
			return mayFail && strings.Contains(s.Answer, value) && strings.Contains(s.Answer, "Send again") && !v.hasRecord(value)
		}
		return v.hasRecord(value) && strings.Contains(s.Answer, value)
	})
}

// advisesAbort reports whether the page has refused to continue a transaction without its producer.
func (s visitScreen) advisesAbort() bool { return s.Refused && strings.Contains(s.Answer, "abort it") }

func (v *visit) endTransaction() {
	v.endWith(oneOf(v, "Commit", "Commit", "Abort", "Expire", "Bump epoch"))
}

func (v *visit) endWith(button string) {
	wasOrphan := v.isOrphan
	v.isDoomed = button == "Expire" || button == "Bump epoch"
	v.unfold("#faults button[aria-expanded]", "More faults")
	v.fill("Which transactional id", pageTransaction)
	v.press("#sending button, #faults button", button, v.clicks())
	if wasOrphan && button == "Commit" {
		v.expect("the advice to abort", func(s visitScreen) bool { return s.advisesAbort() && v.report.stateOfPage() == "Ongoing" })
		return
	}
	v.expect("the end of the transaction, without an error", func(s visitScreen) bool {
		state := v.report.stateOfPage()
		switch {
		case strings.Contains(s.Answer, "is open"):
			return false
		case button == "Abort" && wasOrphan:
			return state == "Empty" && !s.Refused
		case button == "Commit" || button == "Abort":
			return state == "Complete"+button && !s.Refused
		}
		return state == "CompleteAbort" || state == "Empty"
	})
}

// allowsHold reports whether a rule that holds requests is the only one that a send meets.
func (r *commandReport) allowsHold() bool { return r.hasTopic() && len(r.waiting()) == 0 }

// reloadDuringHeldSend leaves a transaction open, and reloads while a rule holds its next record. That ends the producer.
func (v *visit) reloadDuringHeldSend() {
	for !v.isOrphan && (v.isDoomed || !v.report.hasOpenTransaction()) {
		v.sendIn("open")
		v.settle()
	}
	if !v.isOrphan {
		v.effect = nil
		v.run("", "fault", "add", "hold", "api=Produce", "times=all", "-b", v.HTTP)
		v.fillSend(topic, v.newValue("txnHeld"), "0", true, "open")
		v.press("#sending button", "Send", 1)
		v.press("#held button", "", 0)
		v.reload()
		v.run("", "fault", "clear", "-b", v.HTTP)
		v.isOrphan = true
	}
	if button := oneOf(v, "Abort", "Abort", "Commit", ""); button != "" {
		v.endWith(button)
	}
}

// useOtherTopics sends to two new topics, and deletes each. A send to a new topic makes the producer ask for all that it has used.
func (v *visit) useOtherTopics() {
	idempotent := oneOf(v, true, false)
	for _, letter := range "ab" {
		name := fmt.Sprintf("other%d%c", len(v.history), letter)
		v.fillSend(name, "other", "-1", idempotent, "")
		v.press("#sending button", "Send", 1)
		v.waitFor(func() *disagreement {
			answer := v.look(v.tab).Answer
			return lacks(strings.Contains(answer, "stored in "+name), "action", "the send has the result: "+answer)
		})
		v.run("", "topic", "delete", name, "-b", v.report.bootstrap())
		delete(v.created, name)
	}
}

// failInDialog sends an invalid value from a dialog that its headers can make taller than the window.
func (v *visit) failInDialog() {
	v.showRecords(topic)
	v.press("#topic-head button", "Send a record", 1)
	for range 2 + v.random.IntN(5) {
		v.press("dialog button", "Add a header", 1)
	}
	v.fill("Value format", "hex")
	v.fill("Value", "no digits")
	v.press("dialog button", "Send", 1)
	v.expect("an error", func(s visitScreen) bool { return strings.Contains(s.Dialog, "must be pairs of hex digits") })
	v.settle()
	v.press("dialog button", "Cancel", 1)
	v.effect = nil
}

func (v *visit) pressFault() {
	before := len(v.report.Rules)
	v.showLogs()
	v.press("#faults button", oneOf(v, "Lose its response", "Lose its response", "Lose it", "Send it twice"), v.clicks())
	v.expect("a new rule", func(visitScreen) bool { return len(v.report.Rules) > before })
}

func (v *visit) removeRule() {
	before := len(v.report.waiting())
	v.showLogs()
	v.press("[data-rule] button", "Remove", v.clicks())
	v.expect("one rule less", func(visitScreen) bool { return len(v.report.waiting()) == before-1 })
}

// pressOnBroker presses a button on the card of a broker.
func (v *visit) pressOnBroker(id int, button string) {
	card := fmt.Sprintf(`[data-node="%d"]`, id)
	v.unfold(card+" > button", "broker")
	v.press(card+" button", button, v.clicks())
}

// breakBroker makes a broker fail, or fail in a worse way: with its button, with a rule, or with oncelog cluster.
func (v *visit) breakBroker() {
	ids := v.report.brokers("up", "isolated", "paused")
	if len(ids) == 0 {
		v.repairBroker()
		return
	}
	id := oneOf(v, ids...)
	buttons := []string{"Kill", "Kill"}
	if v.report.state(id) == "up" {
		buttons = append(buttons, "Pause")
	}
	if v.report.state(id) == "up" && len(v.report.Nodes) > 1 && len(v.report.Links) == 0 {
		buttons = append(buttons, "Isolate")
	}
	button := oneOf(v, buttons...)
	switch fault := strings.ToLower(button); oneOf(v, "button", "button", "rule", "command") {
	case "button":
		v.pressOnBroker(id, button)
	case "rule":
		v.run("", "fault", "add", fault, fmt.Sprint("node=", id), "-b", v.HTTP)
	case "command":
		v.run("", "cluster", fault, strconv.Itoa(id), "--dir", v.dir)
	}
	want := map[string]string{"Kill": "down", "Pause": "paused", "Isolate": "isolated"}[button]
	v.expect(fmt.Sprint("broker ", id, " ", want), func(visitScreen) bool { return v.report.state(id) == want })
}

func (v *visit) repairBroker() {
	id := oneOf(v, v.report.brokers("down", "paused", "isolated")...)
	wasIsolated := v.report.isIsolated(id) && v.report.state(id) != "isolated"
	v.pressOnBroker(id, endButtons[v.report.state(id)])
	v.expect(fmt.Sprint("broker ", id, " back"), func(visitScreen) bool {
		return slices.Contains(v.report.brokers("up", "starting"), id) || wasIsolated && v.report.state(id) == "isolated"
	})
}

// moveGroup types an offset and presses Enter at once. The page must commit the plan that it showed then, or show another one.
func (v *visit) moveGroup() {
	offset := strconv.Itoa(v.random.IntN(3))
	if v.report.committed() == "" {
		v.seek()
	}
	v.showRecords(visitGroup)
	v.press("#records button", "Read again or skip", 1)
	v.fill("What to do", "offset")
	v.fill("Offset", "99")
	v.waitFor(func() *disagreement { return lacks(v.look(v.tab).Plan != "", "dead end", "the dialog has no preview") })
	v.tell("type the offset %s, press Enter, and confirm a new plan", offset)
	v.tab.do(v.T, chromedp.KeyEvent(offset+kb.Enter))
	v.waitFor(func() *disagreement {
		v.tryPress(v.tab, "dialog .submit", "", 1)
		hasResult := v.tryPress(v.tab, "dialog p[role=status]", "", 0)
		return lacks(hasResult, "dead end", "the dialog stays at: "+v.look(v.tab).Dialog)
	})
	shown := v.look(v.tab).Submitted
	v.press("dialog button", "Close", 1)
	v.expect("the offsets of the preview, "+shown, func(visitScreen) bool { return v.report.committed() == shown })
}

func (v *visit) deleteOnPage() {
	v.showRecords(topic)
	if oneOf(v, true, false) {
		v.press("#topic-head button", "Empty", 1)
		v.press("dialog button", "Delete all records", v.clicks())
		v.expect("an empty topic", func(s visitScreen) bool { return s.Dialog == "" && len(v.report.data()) == 0 && v.report.hasTopic() })
		return
	}
	v.isDoomed = v.isDoomed || v.report.hasOpenTransaction()
	delete(v.created, topic)
	v.press("#topic-head button", "Delete", 1)
	v.press("dialog button", "Delete the topic", v.clicks())
	v.expect("no topic", func(s visitScreen) bool { return s.Dialog == "" && !v.report.hasTopic() })
}

// chooseBatch opens the details of the newest batch of a partition.
func (v *visit) chooseBatch() {
	partition := oneOf(v, v.report.records...).Partition
	newest := final(v.report.log(partition))
	batch := fmt.Sprintf("batch %s-%d/%d", topic, partition, newest.Offset)
	v.showLogs()
	v.tell("choose the %s", batch)
	if v.look(v.tab).Chosen != batch {
		v.press(boxOf(batch), "", 1)
	}
	v.expect("its details", func(s visitScreen) bool { return s.Chosen == batch })
}

func boxOf(batch string) string { return fmt.Sprintf(`#lanes [data-arg=%q]`, batch) }

func (v *visit) changeView() {
	if v.look(v.tab).View == "logs" {
		v.press("header a", "Records", 1)
	} else {
		v.showLogs()
	}
}

func (v *visit) reload() {
	v.tell("reload")
	v.load(v.tab, chromedp.Reload())
}

// changeTab continues in the user's other tab. The one that is left is hidden, or stays visible as in a second window.
func (v *visit) changeTab() {
	hidden := oneOf(v, true, false)
	v.tell("go to the other tab, and leave this one hidden: %t", hidden)
	v.tab.hide(v.T, hidden)
	if v.other == nil {
		v.other = v.newTab()
	}
	v.tab, v.other = v.other, v.tab
	v.tab.hide(v.T, false)
}

func (v *visit) restart() {
	keeps := oneOf(v, true, false, false)
	v.tell("restart oncelog, with its data: %t", keeps)
	v.stop()
	v.restartedAt = len(v.history)
	v.isOrphan = keeps // until the commands show no open transaction
	if !keeps {
		v.dir = v.TempDir()
	}
	v.startOncelog()
}

func (v *visit) reset() {
	v.created[topic] = true // by --topic
	v.run("", "reset", "-b", v.HTTP)
}

func (v *visit) deleteByCommand() {
	v.isDoomed = v.isDoomed || v.report.hasOpenTransaction()
	delete(v.created, topic)
	v.run("", "topic", "delete", topic, "-b", v.report.bootstrap())
}

func (v *visit) changeRules() {
	args := oneOf(v, "clear", "add lose-response api=Produce", "add drop api=Produce times=2 topic="+topic,
		"add delay api=Produce for=50ms times=all", "add error api=Produce code=NOT_ENOUGH_REPLICAS")
	v.run("", strings.Fields("fault "+args+" -b "+v.HTTP)...)
}

func (v *visit) produce() {
	partition := strconv.Itoa(v.random.IntN(len(v.report.partitions)))
	v.run(v.newValue("command")+"\n", "produce", topic, "-p", partition, "--schema-registry", "none", "-b", v.report.bootstrap())
}

func (v *visit) seek() {
	v.run("", "group", "seek", visitGroup, topic, "--to", oneOf(v, "start", "end", "1"), "-b", v.report.bootstrap())
}

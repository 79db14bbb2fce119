package pages

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// number returns the number in a text, or -1.
func number(text string) int {
	n, err := strconv.Atoi(text)
	if err != nil {
		return -1
	}
	return n
}

// A claim reports whether a sentence is true. parts are the submatches of its pattern.
type claim func(w *world, parts []string) bool

// claims has each sentence of a hint that is no instruction, by a regular expression for its start.
var claims = map[string]claim{
	`Your last record has no key`: func(w *world, _ []string) bool { return len(w.attempts()) > 0 && w.last().key == "" },
	`Each of your keys has only one record`: func(w *world, _ []string) bool {
		return len(w.keyPlaces()) > 1 && !hasRepeatedKey(w)
	},
	`The same key, so the same partition`: func(w *world, _ []string) bool { return len(w.keyPlaces()[w.last().key]) > 1 },
	`This key belongs to the same partition`: func(w *world, _ []string) bool {
		return len(w.keyPlaces()[w.last().key]) == 1 && len(w.keyPlaces()) > 1 && !changesPartition(w)
	},

	`The group is empty`:           func(w *world, _ []string) bool { return len(w.group().Members) == 0 },
	`Only one consumer is running`: func(w *world, _ []string) bool { return len(w.group().Members) == 1 },
	`(\d) consumers are running`:   func(w *world, p []string) bool { return len(w.group().Members) == number(p[1]) },
	`Your last record went to partition (\d), but partition (\d) is still empty`: func(w *world, p []string) bool {
		return final(w.last().stored).Partition == number(p[1]) && w.log(number(p[2])).HW == 0
	},

	`So far, (consumer \d+) has got no record`: func(w *world, p []string) bool {
		_, card, found := strings.Cut(w.Clients, "*"+p[1]+"*")
		card, _, _ = strings.Cut(card, "*consumer ")
		return found && !strings.Contains(card, "got ")
	},

	`The next request would get another fault`: func(w *world, _ []string) bool {
		return len(w.armed()) > 0 && w.armed()[0] != faultRules[stepFault(w)]
	},
	`A fault hits only one request, and yours is used up`: func(w *world, _ []string) bool {
		return len(w.armed()) == 0 && slices.ContainsFunc(w.attempts(), func(a attempt) bool { return a.lost || a.answerLost })
	},
	`Your last request was not lost`: func(w *world, _ []string) bool { return !w.last().lost && len(w.last().stored) > 0 },
	"You sent it with `acks=(1|all)`: the producer got no response": func(w *world, p []string) bool {
		return w.last().acks == p[1] && w.last().lost && len(w.last().stored) > 0
	},
	"You sent it with `acks=0` again": func(w *world, _ []string) bool { return w.last().acks == "0" && w.last().lost && w.last().step > 0 },
	`You sent it with idempotence`: func(w *world, _ []string) bool {
		return w.last().idempotent && w.last().answerLost && len(w.last().recognized) > 0
	},
	`You sent it without idempotence`: func(w *world, _ []string) bool { return !w.last().idempotent && len(w.last().stored) > 1 },
	`The request was lost, so its retry`: func(w *world, _ []string) bool {
		return w.last().lost && !w.last().answerLost
	},
	`The response arrived`: func(w *world, _ []string) bool {
		return len(w.last().stored) > 0 && !w.last().lost && !w.last().answerLost
	},

	`Your transaction from before this lesson is still open`: func(w *world, _ []string) bool {
		return final(w.state.Transactions).State == "Ongoing" && len(w.open()) == 0
	},
	`Your last record is in no transaction`: func(w *world, _ []string) bool { return len(w.attempts()) > 0 && w.last().transaction == "" },
	`Your transaction has ended`: func(w *world, _ []string) bool {
		return strings.HasPrefix(final(w.state.Transactions).State, "Complete")
	},
	`Your transaction has records only in partition (\d)`: func(w *world, p []string) bool {
		return slices.Equal(w.open(), []int{number(p[1])})
	},
	`The next record must leave the transaction open`: func(w *world, _ []string) bool { return len(w.open()) == 1 },
	"Your consumer uses `read_uncommitted`":           func(w *world, _ []string) bool { return w.readsWith("read_uncommitted") },
	`Your transaction was aborted`:                    func(w *world, _ []string) bool { return final(w.state.Transactions).State == "CompleteAbort" },
	`Your consumer began at the end`:                  func(w *world, _ []string) bool { return w.reader().fields["read-from"].Value == "end" },
	`No consumer is reading`:                          func(w *world, _ []string) bool { return w.reader().Action == "" },
	`A transaction is open again`:                     func(w *world, _ []string) bool { return len(w.open()) > 0 },
	`The log does not end with a commit marker`:       func(w *world, _ []string) bool { return final(w.log(0).Batches).Control != "commit" },

	`You have processed and committed the record at offset (\d+)`: func(w *world, p []string) bool {
		now := w.processing()
		return now.finished && now.offset == number(p[1])+1 && final(w.pressed("command", "crash")).Action == "command" && !now.processed
	},
	`You committed before the crash`: func(w *world, _ []string) bool { return w.running() == 0 && w.lastCrash().committed },
	`This crash did no harm`: func(w *world, _ []string) bool {
		return len(w.pressed("crash")) > 0 && w.running() == 0 && !w.lastCrash().committed && !w.lastCrash().processed
	},
	`That record had a result already`: func(w *world, _ []string) bool {
		return w.running() == 0 && w.results(w.lastCrash().offset, "plain", "committed", "open") > 0
	},
	`The record at offset (\d+) was processed`: func(w *world, p []string) bool {
		return w.processing().offset == number(p[1]) && w.results(number(p[1]), "plain", "committed", "open") > 0
	},
	`The record at offset (\d+) has a result outside a transaction`: func(w *world, p []string) bool {
		return w.processing().offset == number(p[1]) && w.results(number(p[1]), "plain") > 0
	},
	`This consumer uses transactions`:         func(w *world, _ []string) bool { return w.processing().transactional },
	`This consumer does not use transactions`: func(w *world, _ []string) bool { return w.running() > 0 && !w.processing().transactional },
	`You have committed first`:                func(w *world, _ []string) bool { return w.processing().committed },

	`You accepted the record`: func(w *world, _ []string) bool { return w.delivered("acknowledged", "accept") },
	`You rejected the record`: func(w *world, _ []string) bool { return w.delivered("archived", "reject") },
	`You released the record`: func(w *world, _ []string) bool { return w.delivered("available", "release") },
	`The lock has expired`:    func(w *world, _ []string) bool { return w.delivered("available", "expire") },
	`The worker has stopped`:  func(w *world, _ []string) bool { return w.delivered("available", "leave", "disconnect") },
	`That was the last delivery`: func(w *world, _ []string) bool {
		return w.delivered("archived", "release", "expire", "leave", "disconnect")
	},
	`No worker is running`: func(w *world, _ []string) bool { return w.running() == 0 },
	`No worker has asked for your record yet`: func(w *world, _ []string) bool {
		return w.available() > 0 && len(w.own("delivery")) == 0
	},

	`The majority is gone: (\d) of 3`: func(w *world, p []string) bool { return !w.hasMajority() && len(w.failed()) == number(p[1]) },
	`Broker (\d) is (\w+), `:          func(w *world, p []string) bool { return w.nodeState(number(p[1])) == p[2] },
	`Broker (\d) was only a follower`: func(w *world, p []string) bool {
		id := number(p[1])
		return w.lastKill().Broker == id && w.lastKill().leader != id && w.nodeState(id) == "down"
	},
	`All brokers are running`: func(w *world, _ []string) bool { return len(w.failed()) == 0 },
}

// faultRules has the faults that lessons ask for, by their buttons.
var faultRules = map[string]string{"Lose it": "drop", "Lose its response": "lose-response"}

// stepFault returns the button of the fault that the present step asks for.
func stepFault(w *world) string {
	_, after, _ := strings.Cut(w.Step, "Click *")
	name, _, _ := strings.Cut(after, "*")
	return name
}

func hasRepeatedKey(w *world) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(w.keyPlaces())), func(places []int) bool { return len(places) > 1 })
}

// changesPartition reports whether the last record has a key, and went to another partition than the first key that was repeated.
func changesPartition(w *world) bool {
	seen := map[string]bool{}
	for _, a := range w.attempts() {
		if a.key != "" && seen[a.key] {
			return w.last().key != "" && final(w.last().stored).Partition != final(a.stored).Partition
		}
		seen[a.key] = true
	}
	return false
}

// says reports whether the green sentence has a text. It is true if a hint or a later step's sentence has replaced that of the step.
func (w *world) says(step int, format string, args ...any) bool {
	return w.Done != step || w.Said == "" || strings.Contains(w.Said, fmt.Sprintf(format, args...))
}

// crashedAfterProcessing reports whether a consumer has crashed after it processed a record that is committed now, and has the fate.
func crashedAfterProcessing(w *world, fate func(offset int) bool) bool {
	_, crashed := w.processings()
	return slices.ContainsFunc(crashed, func(p processing) bool { return p.processed && w.committed(0) > p.offset && fate(p.offset) })
}

func hasDelivery(w *world, action, state string) bool {
	return slices.ContainsFunc(w.own("delivery"), func(e brokerEvent) bool { return e.Action == action && e.State == state })
}

func leavesOpen(w *world) bool { return len(w.open()) > 0 && w.last().transaction == "open" }

// ticks has, for each step of each lesson, what must be true when it turns green.
var ticks = map[string][]func(w *world) bool{
	"partitions": {hasRepeatedKey, changesPartition},
	"groups": {
		func(w *world) bool { return len(w.group().Members) == 1 },
		func(w *world) bool { return len(w.group().Members) > 1 },
		func(w *world) bool {
			return len(w.group().Members) > 1 && min(w.committed(0), w.committed(1), w.committed(2)) > 0 && strings.Count(w.Clients, "got ") > 1
		},
		func(w *world) bool { return len(w.group().Members) == 1 && final(w.acts).Name == "Stop" },
	},
	"acks": {
		func(w *world) bool { return w.last().acks == "0" && w.last().lost && len(w.last().stored) == 0 },
		func(w *world) bool { return w.last().acks != "0" && w.last().lost && len(w.last().stored) > 0 },
	},
	"duplicates": {func(w *world) bool {
		s := w.last()
		return !s.idempotent && s.answerLost && len(s.stored) > 1 && w.says(1, "offset %d, and again", s.stored[0].Offset)
	}},
	"idempotence": {func(w *world) bool {
		s := w.last()
		return s.answerLost && len(s.stored) == 1 && len(s.recognized) > 0 &&
			w.says(1, "sequence %d ", s.stored[0].Seq) && w.says(1, "offset %d.", s.stored[0].Offset)
	}},
	"transactions": {leavesOpen, func(w *world) bool { return len(w.open()) == 2 }, func(w *world) bool {
		first, second := final(w.log(0).Batches), final(w.log(1).Batches)
		return first.Control != "" && first.Control == second.Control && first.Epoch == second.Epoch && w.says(3, "%s marker", first.Control)
	}},
	"read_committed": {
		leavesOpen,
		func(w *world) bool {
			return len(w.open()) > 0 && w.readsWith("read_committed") && w.says(2, ", %d, ", w.log(0).LSO)
		},
		func(w *world) bool {
			return final(w.state.Transactions).State == "CompleteCommit" && w.readsWith("read_committed") && w.got() > 0
		},
		func(w *world) bool {
			return w.running() > 0 && w.log(0).HW-w.committed(0) == 1 && final(w.log(0).Batches).Control == "commit"
		},
	},
	"guarantees": {
		func(w *world) bool {
			c := w.lastCrash()
			return c.committed && w.committed(0) > c.offset && w.results(c.offset, "plain", "committed", "open") == 0
		},
		func(w *world) bool {
			return crashedAfterProcessing(w, func(offset int) bool { return w.results(offset, "plain", "committed") > 1 })
		},
		func(w *world) bool {
			return crashedAfterProcessing(w, func(offset int) bool {
				return w.results(offset, "aborted") > 0 && w.results(offset, "committed") == 1 && w.results(offset, "plain") == 0
			})
		},
	},
	"share": {
		func(w *world) bool { return hasDelivery(w, "accept", "acknowledged") },
		func(w *world) bool {
			return hasDelivery(w, "expire", "available") && slices.ContainsFunc(w.own("delivery"), func(e brokerEvent) bool { return e.Deliveries > 1 })
		},
		func(w *world) bool { return hasDelivery(w, "release", "archived") },
	},
	"failures": {
		func(w *world) bool { return len(w.attempts()) > 0 && w.log(0).HW > 0 },
		func(w *world) bool {
			kill := w.lastKill()
			return kill.Broker == kill.leader && w.wasReplaced(kill) && w.says(2, "Broker %d ", w.log(0).Leader)
		},
		func(w *world) bool {
			return len(w.failed()) > 0 && slices.ContainsFunc(w.acts, func(a act) bool {
				return a.Name == "Kill" && w.nodeState(a.Broker) == "down" && !w.isStarting(a.Broker) && final(w.own("append")).N > a.after
			})
		},
		func(w *world) bool { return len(w.failed()) == 0 },
	},
}

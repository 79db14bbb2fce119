package relay

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/internal/testing/testseed"
)

// A failer is an Exchange that makes the first write fail, unless it spares all.
type failer struct {
	gate
	spares bool
	writes int
	code   string
}

func (f *failer) Writes(string) bool {
	f.writes++
	return f.writes == 1 && !f.spares
}

func (f *failer) Failed(code string) { f.code = code }

// A turn is what one side sends, and what the other side must get if that differs.
type turn struct {
	server     bool
	sent, gets string
}

func client(sent ...string) turn { return turn{sent: strings.Join(sent, "")} }
func server(sent ...string) turn { return turn{server: true, sent: strings.Join(sent, "")} }

func (t turn) becomes(gets ...string) turn {
	t.gets = strings.Join(gets, "")
	return t
}

func pg(kind byte, fields ...string) string {
	return string(postgresMessage(kind, strings.Join(fields, "\x00")+"\x00"))
}

func packet(sequence byte, payload string) string {
	return string(binary.LittleEndian.AppendUint32(nil, uint32(sequence)<<24|uint32(len(payload)))) + payload
}

func resp(words ...string) string {
	text := fmt.Sprintf("*%d\r\n", len(words))
	for _, word := range words {
		text += fmt.Sprintf("$%d\r\n%s\r\n", len(word), word)
	}
	return text
}

const (
	pgSSL     = "\x00\x00\x00\x08\x04\xd2\x16\x2f"
	pgStartup = "\x00\x00\x00\x17\x00\x03\x00\x00user\x00postgres\x00\x00"
	pgSync    = "S\x00\x00\x00\x04"
	insert    = "insert into t values (1)"
)

func pgParse(name, sql string) string { return pg('P', name, sql, "\x00") }
func pgBind(statement string) string  { return pg('B', "", statement, "\x00\x00\x00\x00\x00") }
func pgExecute(portal string) string  { return pg('E', portal, "\x00\x00\x00") }

// mysqlLogin returns a login in which both sides have the capabilities.
func mysqlLogin(capabilities uint32, more ...turn) []turn {
	flags := string(binary.LittleEndian.AppendUint32(nil, capabilities|clientProtocol41))
	return append([]turn{
		server(packet(0, "\x0a8.4.0\x00\x01\x00\x00\x0012345678\x00"+flags[:2]+"\xff\x02\x00"+flags[2:]+"\x15")),
		client(packet(1, flags+"\x00\x00\x00\x01root\x00")), server(packet(2, "\x00\x00\x00\x02\x00\x00\x00")),
	}, more...)
}

// A conversation has the bytes of one connection whose first write is to fail.
type conversation struct {
	name   string
	writes int
	code   string // of the error; "" if no write fails
	turns  []turn
}

func postgresConversations() []conversation {
	login := func(more ...turn) []turn {
		return append([]turn{client(pgSSL), server("N"), client(pgStartup), server(pg('R', "\x00\x00\x00"), "Z\x00\x00\x00\x05I")}, more...)
	}
	missing := pg('E', "SFEHLER", "C34000", "MPortal »"+missingName+"« existiert nicht", "")
	failure := pg('E', "SERROR", "VERROR", "C40P01", "Mdeadlock detected", "Doncelog try caused this error.", "")
	begin, run := pgParse("", "BEGIN")+pgBind("")+pgExecute(""), pgBind("s1")+pgExecute("")
	return []conversation{
		{"a query", 2, deadlock, login(
			client(pg('Q', "select 'insert into t'")), server(pg('D', missing), pg('E', "C22012", "")),
			client(pg('Q', "BEGIN; "+insert)).becomes(pg('Q', "BEGIN;CLOSE "+missingName)),
			server(pg('C', "BEGIN"), missing).becomes(pg('C', "BEGIN"), failure), client(pg('Q', insert)))},
		{"a pipeline with a statement that was prepared earlier", 2, deadlock, login(
			client(pgParse("s1", insert), pgSync),
			client(begin, run, pgSync).becomes(begin, pgBind("s1"), pgExecute(missingName), pgSync),
			server("2\x00\x00\x00\x04", missing).becomes("2\x00\x00\x00\x04", failure), client(run, pgSync))},
		{"names that are used again for a read", 0, "", login(
			client(pgParse("", insert), pgParse("", "select 1"), pgBind(""), pgExecute(""), pgParse("s1", insert), pg('C', "Ss1"), run))},
		{"a transaction that was aborted already", 1, "", login(
			client(pg('Q', insert)).becomes(pg('Q', "CLOSE "+missingName)), server(pg('E', "C25P02", "")))},
		{"TLS", 0, "", []turn{client(pgSSL), server("S"), client("\x16\x03\x01", pg('Q', insert)), server("E\x00")}},
		{"another protocol with this start", 0, "", []turn{client(pgStartup), server("\x00\x00\x00\x01E"), client("\x00\x00\x00\x01Q")}},
	}
}

func mysqlConversations() []conversation {
	const statement, types, value = "\x07\x00\x00\x00", "\xfe\x00", "\x01a"
	failure := server(packet(1, lockTimeout+"Lock wait timeout exceeded"))
	prepare := client(packet(0, "\x16select nothing"), packet(0, "\x16insert into t values (?)"))
	prepared := server(packet(1, "\xff\x1e\x04#42S22"), packet(1, "\x00"+statement+"\x00\x00\x01\x00\x00\x00\x00"))
	execute := func(parameters string) string {
		return packet(0, "\x17"+statement+"\x00\x01\x00\x00\x00"+parameters+value)
	}
	signal, signalWithAttributes := packet(0, "\x03"+raiseLockTimeout), packet(0, "\x03\x00\x01"+raiseLockTimeout)
	return []conversation{
		{"a query", 2, "1205", mysqlLogin(0, client(packet(0, "\x03select 1"), packet(0, "\x0e")), failure,
			client(packet(0, "\x03"+insert)).becomes(signal), failure, client(packet(0, "\x03"+insert)))},
		{"a query where attributes are possible", 1, "1205", mysqlLogin(clientQueryAttributes,
			client(packet(0, "\x03\x00\x01"+insert)).becomes(signalWithAttributes), failure)},
		{"types that are sent once", 3, "1205", mysqlLogin(0, prepare, prepared,
			client(execute("\x00\x01"+types)).becomes(signal), failure,
			client(execute("\x00\x00")).becomes(execute("\x00\x01"+types)), client(execute("\x00\x00")))},
		{"types with names", 2, "1205", mysqlLogin(clientQueryAttributes, prepare, prepared,
			client(execute("\x01\x00\x01"+types+"\x00")).becomes(signalWithAttributes), failure,
			client(execute("\x01\x00\x00")).becomes(execute("\x01\x00\x01"+types+"\x00")))},
		{"long data", 0, "", mysqlLogin(0, prepare, prepared, client(packet(0, "\x18"+statement+"\x00\x00a"), execute("\x00\x01"+types)))},
		{"a server without SIGNAL", 1, "", mysqlLogin(0,
			client(packet(0, "\x03"+insert)).becomes(signal), server(packet(1, "\xff\x28\x04#42000")))},
		{"TLS", 0, "", mysqlLogin(clientSSL, client(packet(0, "\x03"+insert), "\x16"), server("\x16"))},
		{"compression", 0, "", mysqlLogin(clientCompress, client(packet(0, "\x03"+insert)))},
	}
}

func otherConversations() []conversation {
	const busy = "-BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.\r\n"
	const unknown, aborted = "-ERR unknown command '" + missingName + "'\r\n", "-EXECABORT\r\n"
	data := "%1\r\n$-1\r\n" + resp("\r\n"+unknown)
	return []conversation{
		{"Redis as the first command", 2, "BUSY", []turn{
			client(resp("set", "a", "1")).becomes(resp(missingName, "a", "1")), server(unknown).becomes(busy), client(resp("set", "a", "1")),
		}},
		{"Redis in a transaction", 1, "BUSY", []turn{
			client(resp("MGET", "SET", resp("SET")), resp("MULTI"), resp("INCR", "a"), resp("EXEC")).
				becomes(resp("MGET", "SET", resp("SET")), resp("MULTI"), resp(missingName, "a"), resp("EXEC")),
			server(data, "+OK\r\n", unknown, aborted).becomes(data, "+OK\r\n", busy, aborted),
		}},
		{"Redis in a pipeline", 2, "BUSY", []turn{
			client(resp("SET", "a", "1"), resp("WATCH", "a"), resp("GETBIT", "a", "9"), resp("GET", "a")).
				becomes(resp(missingName, "a", "1"), resp("WATCH", "a"), resp(missingName, "a", "9"), resp(missingName, "a")),
			server(unknown, "+OK\r\n", unknown, unknown).becomes(busy, "+OK\r\n", busy, busy),
			client(resp("SET", "a", "1")), server(unknown),
		}},
		{"an unknown protocol", 0, "", []turn{server("220 ready"), client("SET a 1\r\n", resp("SET", "a")), server("-")}},
	}
}

// check plays c. cut returns how many of the n bytes that remain of a turn are sent next.
func (c conversation) check(t *testing.T, spares bool, cut func(turn, n int) int) {
	t.Helper()
	w, step := new(rewriter), &failer{spares: spares}
	for i, one := range c.turns {
		var got []byte
		for rest := one.sent; rest != ""; {
			n := cut(i, len(rest))
			chunk := []byte(rest[:n])
			if one.server {
				got = append(got, w.fromServer(chunk)...)
			} else {
				got = append(got, w.fromClient(chunk, step)...)
			}
			clear(chunk) // the relay uses its buffer again
			rest = rest[n:]
		}
		want := one.gets
		if want == "" || spares {
			want = one.sent
		}
		if string(got) != want {
			t.Fatalf("%s, turn %d:\n got %q\nwant %q", c.name, i, got, want)
		}
	}
	if step.writes != c.writes || spares && step.code != "" || !spares && step.code != c.code {
		t.Fatalf("%s: %d writes, and the error %q", c.name, step.writes, step.code)
	}
}

func TestOnlyTheSelectedWriteFailsWhereverMessagesAreSplit(t *testing.T) {
	random := rand.New(rand.NewPCG(testseed.Get(t), 0))
	for _, c := range slices.Concat(postgresConversations(), mysqlConversations(), otherConversations()) {
		for _, spares := range []bool{false, true} {
			for i, one := range c.turns {
				for at := 1; at <= len(one.sent); at++ {
					c.check(t, spares, func(turn, n int) int {
						if turn == i && n == len(one.sent) {
							return at
						}
						return n
					})
				}
			}
			for longest := 1; longest < 20; longest++ {
				c.check(t, spares, func(_, n int) int { return 1 + random.IntN(min(n, longest)) })
			}
		}
	}
}

func TestDamagedBytesAreForwardedUnchanged(t *testing.T) {
	random := rand.New(rand.NewPCG(testseed.Get(t), 0))
	for _, c := range slices.Concat(postgresConversations(), mysqlConversations(), otherConversations()) {
		for range 200 {
			w, step := new(rewriter), &failer{spares: true}
			var sent, got [2]string
			for _, one := range c.turns {
				data := []byte(one.sent)
				if random.IntN(3) == 0 {
					data[random.IntN(len(data))] = byte(random.Uint32())
				}
				if one.server {
					sent[0], got[0] = sent[0]+string(data), got[0]+string(w.fromServer(data))
				} else {
					sent[1], got[1] = sent[1]+string(data), got[1]+string(w.fromClient(data, step))
				}
			}
			if got[0]+string(w.responses.held) != sent[0] || got[1]+string(w.requests.held) != sent[1] {
				t.Fatalf("%s:\n got %q\nwant %q", c.name, got, sent)
			}
		}
	}
}

func TestALongMessageIsNotHeld(t *testing.T) {
	w, step := new(rewriter), new(failer)
	long := []byte(pgStartup + pg('Q', insert+strings.Repeat(" ", maxHeld+bufferSize)))
	forwarded := 0
	for chunk := range slices.Chunk(long, bufferSize) {
		forwarded += len(w.fromClient(chunk, step))
	}
	if forwarded != len(long) || step.writes != 0 {
		t.Errorf("%d of %d bytes were forwarded, with %d writes", forwarded, len(long), step.writes)
	}
}

func TestWritesInSQL(t *testing.T) {
	for sql, want := range map[string]bool{
		"/* app **/ -- note\n  Update t set n = 1":      true,
		"with new as (insert into t) select 1":          true,
		"START TRANSACTION; SAVEPOINT a; DELETE FROM t": true,
		"COPY t (a) FROM STDIN BINARY":                  true,
		"SET LOCAL lock_timeout = '5s'; UPDATE t":       true,
		"CALL book(1)": true,
		"with a as (select 1) -- note\n delete from t":   true,
		"with a as (table t) select * from t for update": false,
		"with a as (select 'insert') table a":            false,
		"COPY t TO STDOUT":                               false,
		"with old as (select updated from t) table old":  false,
		"/* a */ select 1 /* b */ insert":                false,
		"SET a = '; insert'":                             false,
		"select book(1)":                                 false,
		"COMMIT":                                         false,
	} {
		if s, _ := parseSQL([]byte(sql)); s.writes != want {
			t.Errorf("%q is a write: %t", sql, s.writes)
		}
	}
}

package relay

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
)

func findOrder(data []byte) string {
	if bytes.Contains(data, []byte("order-1")) {
		return "order-1"
	}
	return ""
}

func TestNames(t *testing.T) {
	for _, c := range []struct {
		steps []string // of one connection
		want  Step     // the last one
	}{
		{[]string{"Q\x00\x00\x00\x0bcommit\x00"}, Step{Word: "COMMIT"}},
		{[]string{"Q\x00\x00\x00Rinsert into t values ('order-1')\x00"}, Step{Word: "INSERT", Table: "t", Record: "order-1"}},
		{[]string{"Q\x00\x00\x005select 1\x00"}, Step{Word: "SELECT"}},
		{[]string{"P\x00\x00\x00\x40stmtcache_1\x00\n  UPDATE t SET n = $1\x00"}, Step{Word: "UPDATE", Table: "t"}},
		{[]string{"B\x00\x00\x00\x20\x00s1\x00\x00\x00\x00\x05Alice\x00\x00\x00\x07order-1"}, Step{Record: "order-1"}},
		{[]string{"\x12\x00\x00\x00\x03START TRANSACTION"}, Step{Word: "START"}},
		{[]string{"*3\r\n$3\r\nSET\r\n$7\r\norder-1\r\n$1\r\n1\r\n"}, Step{Word: "SET", Record: "order-1"}},
		{[]string{"P\x00\x00\x00\x0d\x00BEGIN\x00\x00\x00P\x00\x00\x00\x20\x00insert into t"}, Step{Word: "INSERT", Table: "t"}},
		{[]string{"*2\r\n$7\r\nevalsha\r\n"}, Step{Word: "EVAL"}},
		{[]string{"POST /charges HTTP/1.1\r\n"}, Step{Word: "POST"}},
		{[]string{"charge order-1\n", "confirm all\n"}, Step{Word: "CONFIRM"}},

		// Logins.
		{[]string{"p\x00\x00\x00\x0chunter2\x00"}, Step{}},
		{[]string{"p\x00\x00\x00\x0cset me up\x00"}, Step{}},
		{[]string{"opensesame now\n"}, Step{}},
		{[]string{"*3\r\n$4\r\nAUTH\r\n$3\r\nget\r\n$7\r\norder-1\r\n"}, Step{}},
		{[]string{"\x00\x00\x00\x08\x04\xd2\x16/", "\x16\x03\x01", "\x17\x03\x03 SET order-1 "}, Step{Encrypted: true}},
	} {
		n := namer{config: &Config{Record: findOrder, Secrets: []string{"set me up"}}}
		var got Step
		for _, step := range c.steps {
			got = n.name([]byte(step))
		}
		if got != c.want {
			t.Errorf("%q: %+v, want %+v", c.steps, got, c.want)
		}
	}
}

// A gate lets a step pass, or cuts it off before or after it reaches the server.
type gate struct {
	send, respond bool
	hang          bool
}

func (g gate) Send(ctx context.Context) bool {
	if g.hang {
		<-ctx.Done()
	}
	return g.send
}
func (gate) MayWrite(string)                {}
func (gate) Writes(string) bool             { return false }
func (gate) Failed(string)                  {}
func (gate) Names(string)                   {}
func (g gate) Respond(context.Context) bool { return g.respond }

// relayed opens a relay in front of a server that responds to each line. The returned channel receives the lines of
// each connection when it ends.
func relayed(t *testing.T, begin func(Step) Exchange) (*Relay, <-chan []string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	got := make(chan []string, 10)
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			var lines []string
			for scanner := bufio.NewScanner(conn); scanner.Scan(); fmt.Fprintln(conn, "OK") {
				lines = append(lines, scanner.Text())
			}
			conn.Close()
			got <- lines
		}
	}()
	r, err := Open(Config{Server: l.Addr().String(), Record: findOrder, Begin: begin})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := r.Close(); err != nil {
			t.Error(err)
		}
		l.Close()
	})
	return r, got
}

// talk sends lines through the relay on a new connection, and returns how many got a response.
func talk(r *Relay, lines ...string) (responses int) {
	conn, err := net.Dial("tcp", r.Addr().String())
	if err != nil {
		return 0
	}
	defer conn.Close()
	for _, line := range lines {
		fmt.Fprintln(conn, line)
		if _, err := io.ReadFull(conn, make([]byte, len("OK\n"))); err != nil {
			break
		}
		responses++
	}
	return responses
}

func TestCuts(t *testing.T) {
	lines := []string{"BEGIN", "COMMIT", "PING"}
	for _, c := range []struct {
		commit             gate
		applied, responses int
	}{{gate{send: true, respond: true}, 3, 3}, {gate{}, 1, 1}, {gate{send: true}, 2, 1}} {
		r, got := relayed(t, func(s Step) Exchange {
			if s.Word == "COMMIT" {
				return c.commit
			}
			return gate{send: true, respond: true}
		})
		if responses, applied := talk(r, lines...), <-got; responses != c.responses || !slices.Equal(applied, lines[:c.applied]) {
			t.Errorf("%+v: %d responses, and the server got %q", c, responses, applied)
		}
		if !strings.HasPrefix(r.Addr().String(), "127.0.0.1:") {
			t.Errorf("the relay listens on %s", r.Addr())
		}
	}
}

// SetDown(true) cuts a connection whose COMMIT is being held before the server gets the COMMIT, and the relay passes
// nothing until SetDown(false). The server's connection must end too, or it would keep the locks of its transaction.
func TestAnOutageEndsAHeldStep(t *testing.T) {
	held := make(chan struct{})
	r, got := relayed(t, func(s Step) Exchange {
		if s.Word == "COMMIT" {
			close(held)
			return gate{hang: true}
		}
		return gate{send: true, respond: true}
	})
	responses := make(chan int)
	go func() { responses <- talk(r, "BEGIN", "COMMIT") }()
	<-held
	r.SetDown(true)
	if n, applied := <-responses, <-got; n != 1 || len(applied) != 1 {
		t.Errorf("%d responses, and the server got %q", n, applied)
	}
	if talk(r, "PING") != 0 {
		t.Error("a relay that is down passes a step")
	}
	r.SetDown(false)
	if talk(r, "PING") != 1 {
		t.Error("the relay stays down")
	}
}

func TestPollsAreRepeated(t *testing.T) {
	steps := make(chan bool, 10)
	r, _ := relayed(t, func(s Step) Exchange {
		steps <- s.Repeated
		return gate{send: true, respond: true}
	})
	talk(r, "GET a", "GET a", "GET b", "GET a")
	if got := []bool{<-steps, <-steps, <-steps, <-steps}; !slices.Equal(got, []bool{false, false, false, true}) {
		t.Errorf("the steps are repeated: %v", got)
	}
}

//go:build unix

package relay

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// startPostgres starts a PostgreSQL server and returns its address. It skips the test if none is installed.
func startPostgres(t *testing.T) string {
	t.Helper()
	installed, err := filepath.Glob("/usr/lib/postgresql/*/bin/initdb")
	if err != nil || len(installed) == 0 || testing.Short() {
		t.Skip("this test needs Debian's PostgreSQL, and is not short")
	}
	dir, err := os.MkdirTemp("", "oncelog-relay-") // others cannot enter the parent of t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	var owner *syscall.Credential
	if os.Geteuid() == 0 { // PostgreSQL does not run as root
		const nobody = 65534
		owner = &syscall.Credential{Uid: nobody, Gid: nobody}
		if err := os.Chown(dir, nobody, nobody); err != nil {
			t.Fatal(err)
		}
	}
	run := func(name string, args ...string) {
		cmd := exec.Command(filepath.Join(filepath.Dir(installed[0]), name), append(args, "-D", "data")...)
		cmd.Dir, cmd.SysProcAttr = dir, &syscall.SysProcAttr{Credential: owner}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", name, err, out)
		}
	}
	run("initdb", "--no-sync", "--no-locale", "-U", "postgres", "-A", "trust")
	l, err := Listen()
	if err != nil {
		t.Fatal(err)
	}
	l.Close()
	run("pg_ctl", "start", "-l", "log", "-o", "-F -h 127.0.0.1 -k '' -p "+strconv.Itoa(l.Port()))
	t.Cleanup(func() { run("pg_ctl", "stop", "-m", "immediate") })
	return l.Addr().String()
}

// pgOutcome reads the responses up to ReadyForQuery. It returns the command tags, the error codes and the transaction's status.
func pgOutcome(t *testing.T, r io.Reader) string {
	t.Helper()
	var all []string
	for {
		header := make([]byte, postgresHeader)
		if _, err := io.ReadFull(r, header); err != nil {
			t.Fatal(err)
		}
		body := make([]byte, binary.BigEndian.Uint32(header[1:])-4)
		if _, err := io.ReadFull(r, body); err != nil {
			t.Fatal(err)
		}
		switch header[0] {
		case 'C':
			all = append(all, string(body[:len(body)-1]))
		case 'E':
			_, code, _ := bytes.Cut(body, []byte("\x00C"))
			all = append(all, string(code[:len(deadlock)]))
		case 'Z':
			return strings.Join(append(all, string(body)), ", ")
		}
	}
}

// After the error, a real server has aborted the transaction, skipped the rest of the request and stored nothing, and a retry works.
func TestPostgreSQLIsLeftAsAfterADeadlock(t *testing.T) {
	address := startPostgres(t)
	prepared := pgBind("s1") + pgExecute("")
	for _, c := range []struct{ write, fails, works string }{
		{pg('Q', insert), "40P01, I", "INSERT 0 1, I"},
		{pg('Q', "BEGIN; "+insert+"; COMMIT"), "BEGIN, 40P01, E", "BEGIN, INSERT 0 1, COMMIT, I"},
		{prepared + prepared + pgSync, "40P01, I", "INSERT 0 1, INSERT 0 1, I"},
		{pgParse("", "BEGIN") + pgBind("") + pgExecute("") + prepared + pgSync, "BEGIN, 40P01, E", "BEGIN, INSERT 0 1, T"},
	} {
		step := &failer{send: true, respond: true}
		r, err := Open(Config{Server: address, Record: findOrder, Begin: func(Step) Exchange { return step }})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { r.Close() })
		conn, err := net.Dial("tcp", r.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		if err := conn.SetDeadline(time.Now().Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
		responses := bufio.NewReader(conn)
		for _, turn := range [][2]string{
			{pgStartup, "I"}, {pg('Q', "create temporary table t (n int)"), "CREATE TABLE, I"}, {pgParse("s1", insert) + pgSync, "I"},
			{c.write, c.fails}, {pg('Q', "ROLLBACK; select * from t"), "ROLLBACK, SELECT 0, I"}, {c.write, c.works},
		} {
			if _, err := io.WriteString(conn, turn[0]); err != nil {
				t.Fatal(err)
			}
			if got := pgOutcome(t, responses); got != turn[1] {
				t.Errorf("%q: got %s, want %s", turn[0], got, turn[1])
			}
		}
	}
}

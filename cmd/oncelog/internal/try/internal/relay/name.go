package relay

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/internal/lazy"
)

// maxSearched is how many bytes at the start of a step are searched for its word.
const maxSearched = 160

// commands are the words that are recognized behind the binary header of any protocol. Other text there may be a
// password or a user's data.
var commands = strings.Fields(`
	BEGIN START COMMIT ROLLBACK SAVEPOINT RELEASE SELECT INSERT UPDATE DELETE MERGE UPSERT REPLACE WITH CALL LOCK SHOW CREATE COPY
	SET SETNX SETEX GET EXISTS DEL EXPIRE INCR INCRBY INCRBYFLOAT DECR DECRBY HSET HSETNX HGET HINCRBY SADD SISMEMBER ZADD
	LPUSH RPUSH XADD WATCH MULTI EXEC EVAL EVALSHA PUBLISH PING POST PUT PATCH FIND FINDANDMODIFY COMMITTRANSACTION`)

// logins are the words that begin a login. The rest of a login is not inspected.
var logins = []string{"AUTH", "HELLO", "LOGIN", "SASLSTART", "SASLCONTINUE", "USER"}

var (
	letters   = lazy.Regexp(`[A-Za-z]{3,}`)
	firstWord = lazy.Regexp(`^([A-Za-z]{3,20})[ \t]`)
	sqlWrite  = lazy.Regexp(`(?i)\s(?:INTO|FROM)\s+([\w."\x60]+)|UPDATE\s+([\w."\x60]+)\s+(?:\w+\s+){0,2}SET\s`)
	// A handshake record of TLS begins with its type and the protocol's version.
	tlsHandshake = []byte{0x16, 0x03}
)

// A namer names the steps of one connection.
type namer struct {
	config    *Config
	encrypted bool
	loggedIn  bool // a step has named a record
}

func (n *namer) name(data []byte) Step {
	n.encrypted = n.encrypted || !n.loggedIn && bytes.HasPrefix(data, tlsHandshake)
	if n.encrypted {
		return Step{Encrypted: true}
	}
	word, end := commandIn(data[:min(len(data), maxSearched)])
	switch {
	case slices.Contains(logins, word):
		return Step{}
	case word == "BEGIN": // JDBC sends it together with the first statement
		next, _ := commandIn(data[end:min(len(data), end+maxSearched)])
		word = cmp.Or(next, word)
	case word == "EVALSHA": // a client sends EVAL only as long as the server does not have the script
		word = "EVAL"
	}
	step := Step{Word: word, Record: n.config.Record(data)}
	n.loggedIn = n.loggedIn || step.Record != ""
	if m := firstWord().FindSubmatch(data); m != nil && word == "" && n.loggedIn { // an unknown text protocol
		step.Word = strings.ToUpper(string(m[1]))
	}
	for _, secret := range n.config.Secrets {
		if strings.HasPrefix(strings.ToUpper(secret), step.Word) && bytes.Contains(data, []byte(secret)) {
			step.Word = ""
		}
	}
	if slices.Contains([]string{"INSERT", "UPDATE", "DELETE"}, step.Word) {
		if m := sqlWrite().FindSubmatch(data[:min(len(data), end+maxSearched)]); m != nil {
			step.Table = unquote(slices.Concat(m[1], m[2]))
		}
	}
	return step
}

// commandIn returns, in upper case, the first known command or login word, such as SELECT or AUTH, that stands alone in
// data, and the index of its end. It returns "" if there is none. The last byte of a length prefix may directly precede
// the word.
func commandIn(data []byte) (word string, end int) {
	separates := func(at int) bool { return at < 0 || at >= len(data) || data[at] <= ' ' }
	for _, at := range letters().FindAllIndex(data, -1) {
		start, end := at[0], at[1]
		if !separates(end) && data[end] != ';' {
			continue
		}
		word := strings.ToUpper(string(data[start:end]))
		known := func(word string) bool { return slices.Contains(commands, word) || slices.Contains(logins, word) }
		switch {
		case known(word) && (separates(start-1) || separates(start-2)):
			return word, end
		case known(word[1:]) && start > 0 && data[start-1] < ' ':
			return word[1:], end
		}
	}
	return "", 0
}

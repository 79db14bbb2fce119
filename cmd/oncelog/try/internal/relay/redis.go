package relay

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/oncelog/oncelog/protocol/lazy"
)

// redisArray matches the first line of a command.
var redisArray = lazy.Regexp(`^\*[1-9]\d{0,6}\r\n$`)

// redisWrites are the commands that store or remove a result, and those that run a script.
var redisWrites = strings.Fields(`
	SET SETNX SETEX PSETEX MSET MSETNX GETSET GETDEL APPEND SETBIT SETRANGE DEL UNLINK RENAME INCR INCRBY INCRBYFLOAT DECR DECRBY
	HSET HSETNX HSETEX HMSET HDEL HINCRBY HINCRBYFLOAT SADD SREM SMOVE ZADD ZINCRBY ZREM LPUSH RPUSH LSET LREM LMOVE
	XADD PFADD GEOADD PUBLISH JSON.SET EVAL EVALSHA FCALL`)

// redis fails a write with BUSY. The server rejects an unknown command in the same way as any command while it is busy:
// the rest of a pipeline runs, and after MULTI the EXEC fails with EXECABORT.
type redis struct {
	*rewriter
	atCommand bool // the client's next string is the name of a command
}

// redisFrame returns the size of the line or string that data begins with, and its first line. In RESP2 and RESP3, the
// elements of an array or map simply follow its line.
func redisFrame(data []byte) (size int, line []byte) {
	line, _, complete := bytes.Cut(data, []byte("\r\n"))
	if !complete {
		return incomplete, nil
	}
	size = len(line) + 2
	if strings.IndexByte("$=!", data[0]) < 0 {
		return size, line
	}
	switch n, err := strconv.ParseInt(string(line[1:]), 10, 31); {
	case err != nil:
		return unreadable, nil
	case n >= 0:
		size += int(n) + 2
	}
	return size, line
}

func (r *redis) request(data []byte) (size int, replacement []byte) {
	if data[0] != '*' && data[0] != '$' {
		return unreadable, nil
	}
	size, line := redisFrame(data)
	isCommand := r.atCommand && data[0] == '$'
	if line == nil {
		return size, nil
	}
	if isCommand && len(data) < size {
		return incomplete, nil
	}
	r.atCommand = data[0] == '*'
	if isCommand && slices.Contains(redisWrites, strings.ToUpper(strings.TrimSpace(string(data[len(line):size])))) && r.failsLocked() {
		return size, fmt.Appendf(nil, "$%d\r\n%s\r\n", len(missingName), missingName)
	}
	return size, nil
}

func (r *redis) response(data []byte) (size int, replacement []byte) {
	size, line := redisFrame(data)
	if r.failing == nil || data[0] != '-' || !bytes.Contains(line, []byte(missingName)) {
		return size, nil
	}
	r.failedLocked("BUSY")
	return size, []byte("-BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.\r\n")
}

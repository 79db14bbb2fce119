package relay

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/oncelog/oncelog/internal/lazy"
)

// redisArray matches the first line of a command.
var redisArray = lazy.Regexp(`^\*[1-9]\d{0,6}\r\n$`)

// redisWrites are the commands that store or remove a result, and those that run a script.
var redisWrites = strings.Fields(`
	SET SETNX SETEX PSETEX MSET MSETNX GETSET GETDEL APPEND SETBIT SETRANGE DEL UNLINK RENAME INCR INCRBY INCRBYFLOAT DECR DECRBY
	HSET HSETNX HSETEX HMSET HDEL HINCRBY HINCRBYFLOAT SADD SREM SMOVE ZADD ZINCRBY ZREM LPUSH RPUSH LSET LREM LMOVE
	EXPIRE PEXPIRE XADD PFADD GEOADD PUBLISH JSON.SET EVAL EVALSHA FCALL`)

// redisReads are the usual commands that change no data, besides allowedWhileBusy.
var redisReads = strings.Fields(`
	GET MGET GETBIT GETRANGE STRLEN EXISTS TYPE TTL PTTL KEYS SCAN HGET HMGET HGETALL HEXISTS HKEYS HVALS HLEN HSCAN
	SISMEMBER SMISMEMBER SMEMBERS SCARD SSCAN LPOS LRANGE LINDEX LLEN ZSCORE ZRANK ZCARD ZCOUNT ZRANGE ZREVRANGE ZRANGEBYSCORE
	XRANGE XREVRANGE XLEN XREAD PFCOUNT JSON.GET EVAL_RO EVALSHA_RO FCALL_RO
	PING ECHO SELECT CLIENT INFO TIME DBSIZE COMMAND CONFIG CLUSTER READONLY SCRIPT FUNCTION WAIT SUBSCRIBE UNSUBSCRIBE PSUBSCRIBE`)

var redisCommand = lazy.Regexp(`^[A-Z][A-Z._]{1,30}$`)

// parseRedis returns what a command, in upper case, may change.
func parseRedis(command string) statement {
	switch {
	case command == "EVALSHA": // a client sends EVAL only as long as the server does not have the script
		return statement{name: "EVAL", writes: true}
	case slices.Contains(redisReads, command), slices.Contains(allowedWhileBusy, command), !redisCommand().MatchString(command):
		return statement{}
	}
	return statement{name: command, writes: slices.Contains(redisWrites, command)}
}

// allowedWhileBusy are the commands that a busy server accepts, and EXEC, which fails because of the commands before it.
var allowedWhileBusy = strings.Fields("AUTH HELLO QUIT RESET MULTI EXEC DISCARD WATCH UNWATCH")

// redis fails a write with BUSY. The server rejects an unknown command in the same way as any command while it is busy:
// after MULTI, the EXEC fails with EXECABORT. A busy server also rejects the rest of a pipeline, so those commands fail too.
type redis struct {
	*rewriter
	atCommand bool // the client's next string is the name of a command
	rejected  int  // the replaced commands whose error the server has yet to send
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
	if isCommand && r.rejectsLocked(strings.ToUpper(strings.TrimSpace(string(data[len(line):size])))) {
		r.rejected++
		return size, fmt.Appendf(nil, "$%d\r\n%s\r\n", len(missingName), missingName)
	}
	return size, nil
}

// rejectsLocked reports whether command is the write that must fail, or follows it in the same step.
func (r *redis) rejectsLocked(command string) bool {
	if r.failing == r.step {
		return !slices.Contains(allowedWhileBusy, command)
	}
	return r.failsLocked(parseRedis(command))
}

func (r *redis) response(data []byte) (size int, replacement []byte) {
	size, line := redisFrame(data)
	if r.rejected == 0 || data[0] != '-' || !bytes.Contains(line, []byte(missingName)) {
		return size, nil
	}
	if r.rejected--; r.failing != nil {
		r.failedLocked("BUSY")
	}
	return size, []byte("-BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.\r\n")
}

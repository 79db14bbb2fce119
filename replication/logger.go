package replication

import (
	"context"
	"fmt"
	"log/slog"
	"slices"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// raftLogger forwards Raft's warnings and errors to slog. When a node is lost or comes back, every group reports it;
// those messages are logged at Debug, because the detector and the transport report it once. The rest are logged at
// Warn.
type raftLogger struct {
	hclog.Logger // drops Raft's other messages; the only other method that Raft calls is With
	logger       *slog.Logger
}

func newRaftLogger(logger *slog.Logger) raftLogger {
	return raftLogger{Logger: hclog.NewNullLogger(), logger: logger}
}

// Warn logs a warning from Raft at level Debug, because most are about votes or about appends that search for the
// matching index. Those in warnsOfLoss are logged at Warn.
func (l raftLogger) Warn(msg string, args ...any) {
	if warnsOfLoss[msg] {
		l.write(slog.LevelWarn, msg, args)
	} else {
		l.write(slog.LevelDebug, msg, args)
	}
}

// Error logs an error from Raft at level Warn, or at Debug if the only cause is that a node does not respond, or that a
// follower needs an entry that was deleted. Raft then sends it a snapshot.
func (l raftLogger) Error(msg string, args ...any) {
	needsSnapshot := msg == "failed to get log" && slices.Contains(args, any(raft.ErrLogNotFound))
	if causedByPeer[msg] || needsSnapshot {
		l.write(slog.LevelDebug, msg, args)
	} else {
		l.write(slog.LevelWarn, msg, args)
	}
}

// warnsOfLoss lists the warnings that stay at Warn.
var warnsOfLoss = map[string]bool{
	"failed to contact quorum of nodes, stepping down": true,
	"clearing log suffix":                              true,
}

// causedByPeer lists the errors that an unreachable node causes.
var causedByPeer = map[string]bool{
	"failed to heartbeat to":                    true,
	"failed to appendEntries to":                true,
	"failed to pipeline appendEntries":          true,
	"failed to start pipeline replication to":   true,
	"failed to make requestVote RPC":            true,
	"failed to send snapshot to":                true,
	"failed to install snapshot":                true,
	"peer has newer term, stopping replication": true,
}

// With returns a logger that adds the given attributes to every message.
func (l raftLogger) With(args ...any) hclog.Logger {
	return raftLogger{Logger: l.Logger, logger: l.logger.With(expandFormats(args)...)}
}

func (l raftLogger) write(level slog.Level, msg string, args []any) {
	if ctx := context.Background(); l.logger.Enabled(ctx, level) {
		l.logger.Log(ctx, level, "raft", append([]any{"message", msg}, expandFormats(args)...)...)
	}
}

// expandFormats returns a copy of args in which each hclog.Format value is replaced by its formatted string.
func expandFormats(args []any) []any {
	out := make([]any, len(args))
	for i, a := range args {
		if f, ok := a.(hclog.Format); ok && len(f) > 0 {
			out[i] = fmt.Sprintf(fmt.Sprint(f[0]), f[1:]...)
			continue
		}
		out[i] = a
	}
	return out
}

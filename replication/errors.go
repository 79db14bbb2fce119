package replication

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Errors of this package that a caller may want to distinguish.
var (
	// ErrClosed is returned when the node or the partition is closed.
	ErrClosed = fmt.Errorf("this replica is closed: %w", kerr.NotLeaderForPartition)
	// ErrRefused means that the append is not in the log and never will be. It accompanies the error that clients see. An
	// append that failed without ErrRefused may still be in the log.
	ErrRefused = errors.New("refused before it was stored")
	// ErrGuardGone is returned when the guard of a transactional batch is no longer valid. The transaction may have ended,
	// so it must be verified with the coordinator again. If the leadership has not changed since the verification began, a
	// marker is the cause, and the client sees INVALID_TXN_STATE or TRANSACTION_ABORTABLE, depending on its request's version.
	ErrGuardGone = fmt.Errorf("no verified transaction is open: %w", kerr.InvalidTxnState)

	// ErrMembers is returned when a change of a group's members failed. The caller may retry.
	ErrMembers = errors.New("members did not change")

	errNotLeader = fmt.Errorf("this replica does not lead the partition: %w", kerr.NotLeaderForPartition)
	errNoLink    = errors.New("no link to that node")
	errTermOver  = errors.New("the leader's term that the request is of is over")
	errBusy      = errors.New("replica has too many requests in line")

	errDiverged       = errors.New("the leader would replace committed entries")
	errPipelineBroken = errors.New("the pipeline to a follower broke")
	errNoSnapshot     = errors.New("raft takes no snapshots, the boundary is the only one")
	errHeld           = errors.New("the log holds the snapshot's last entry and all before it")
	errRenewed        = fmt.Errorf("raft starts anew behind an installed boundary: %w", kerr.NotLeaderForPartition)
)

// storageError wraps a disk error as KAFKA_STORAGE_ERROR, for clients.
func storageError(err error) error {
	return fmt.Errorf("partition is offline: %w: %w", err, kerr.KafkaStorageError)
}

// A refusedError adds ErrRefused to an error without changing its text.
type refusedError struct{ error }

// Unwrap returns the underlying error, which clients see.
func (e refusedError) Unwrap() error { return e.error }

// Is reports whether target is ErrRefused.
func (e refusedError) Is(target error) bool { return target == ErrRefused }

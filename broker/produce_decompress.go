package broker

import "github.com/oncelog/oncelog/protocol/record"

const (
	// decompressBudget limits the total memory that all requests use for decompressed batches.
	decompressBudget = 256 << 20
	// maxDecompressions is the number of batches that are decompressed concurrently. Without it, Go's scheduler begins the
	// batches of hundreds of producers before it finishes the first, and they exhaust decompressBudget.
	maxDecompressions = 16
)

// decompressions bounds the memory and the number of the compressed batches that Produce requests are checking.
type decompressions struct {
	memory  *record.Budget
	running chan struct{} // a semaphore; its holders only compute
}

func newDecompressions() decompressions {
	return decompressions{memory: record.NewBudget(decompressBudget), running: make(chan struct{}, maxDecompressions)}
}

// acquire reports whether batch, which need not be valid, is compressed. If so, it waits for the semaphore, and the caller must
// call release.
func (d decompressions) acquire(batch record.Batch) bool {
	if len(batch) < record.HeaderSize || batch.Codec() == record.CodecNone {
		return false
	}
	d.running <- struct{}{}
	return true
}

func (d decompressions) release() { <-d.running }

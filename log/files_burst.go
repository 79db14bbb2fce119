package log

const (
	// brokersPerProcess is the size of the largest cluster of oncelog dev.
	brokersPerProcess = 5
	// filesPerPermit counts two files for a roll, and two for the flush that follows it.
	filesPerPermit = 4
)

// Permits bounds the concurrent segment rolls, and the flushes that follow them, of the logs that share it. Partitions
// that were created together also roll together. Without a bound, they could take all free files, and each wait for
// one more. A permit is held during disk writes, so only the logs of one broker should share them.
//
// Copies share their permits. The zero value sets no bound.
type Permits struct{ rolls, flushes semaphore }

// NewPermits returns the permits for one broker. Their number depends on how many files the process may open.
func NewPermits() Permits {
	n := permitCount(openFileLimit())
	return Permits{rolls: make(semaphore, n), flushes: make(semaphore, n)}
}

// permitCount returns the number of permits with which all brokers of a process need no more files than may be idle.
func permitCount(fileLimit uint64) int64 {
	return max(1, idleLimit(fileLimit)/(brokersPerProcess*filesPerPermit))
}

// A semaphore has as many permits as its capacity. A nil semaphore never blocks.
type semaphore chan struct{}

func (s semaphore) acquire() {
	if s != nil {
		s <- struct{}{}
	}
}

func (s semaphore) release() {
	if s != nil {
		<-s
	}
}

package record

import (
	"errors"
	"fmt"
	"sync/atomic"
)

var (
	errTooLarge = errors.New("decompressed records are over the limit")
	errBudget   = errors.New("too much is being decompressed at this moment")
)

// A Budget limits the total memory of all decompressions in a process. It never blocks: an allocation that does not fit
// is rejected.
type Budget struct {
	maxBytes int64
	used     atomic.Int64
}

// NewBudget returns a budget that limits the memory of all concurrent decompressions to maxBytes bytes.
func NewBudget(maxBytes int64) *Budget { return &Budget{maxBytes: maxBytes} }

// Used returns the number of bytes that are currently reserved.
func (b *Budget) Used() int64 { return b.used.Load() }

func (b *Budget) reserve(n int64) bool {
	if b.used.Add(n) > b.maxBytes {
		b.used.Add(-n)
		return false
	}
	return true
}

// memoryUse tracks the part of a Budget that one decompression has reserved.
type memoryUse struct {
	limit  int // bytes of decompressed records
	budget *Budget
	taken  int64
}

// reserve raises this decompression's reservation to size bytes in total. It returns an error that wraps errBudget if
// the budget is exhausted.
func (s *memoryUse) reserve(size int) error {
	more := int64(size) - s.taken
	if s.budget == nil || more <= 0 {
		return nil
	}
	if !s.budget.reserve(more) {
		return fmt.Errorf("%d bytes more: %w", more, errBudget)
	}
	s.taken += more
	return nil
}

// grow returns a copy of b with its capacity multiplied by factor, and reserves that memory. The capacity is capped at
// one byte over the limit, so that exceeding the limit can be detected. It fails if b is already over the limit or the
// budget is exhausted.
func (s *memoryUse) grow(b []byte, factor int) ([]byte, error) {
	if len(b) > s.limit || cap(b) > s.limit {
		return nil, fmt.Errorf("%d bytes: %w", s.limit, errTooLarge)
	}
	size := min(max(factor*cap(b), minDecompressed), s.limit+1)
	if err := s.reserve(size); err != nil {
		return nil, err
	}
	grown := make([]byte, len(b), size)
	copy(grown, b)
	return grown, nil
}

// ensureCapacity returns b, grown if necessary to have free capacity for size more bytes. It fails if that would exceed
// the limit or the budget.
func (s *memoryUse) ensureCapacity(b []byte, size int) (_ []byte, err error) {
	if len(b)+size > s.limit {
		return nil, fmt.Errorf("%d bytes: %w", s.limit, errTooLarge)
	}
	for cap(b)-len(b) < size {
		if b, err = s.grow(b, 2); err != nil {
			return nil, err
		}
	}
	return b, nil
}

func (s *memoryUse) release() {
	if s.budget != nil {
		s.budget.used.Add(-s.taken)
	}
	s.taken = 0
}

package record

// This file has names that only programs written for earlier releases use.

// Len returns the size of the batch so far in bytes, before compression.
func (b *Builder) Len() int { return len(b.buf) }

// Count returns the number of records so far.
func (b *Builder) Count() int32 { return b.count }

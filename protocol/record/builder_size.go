package record

// Len returns the size of the batch so far in bytes, before compression.
func (b *Builder) Len() int { return len(b.buf) }

// Count returns the number of records so far.
func (b *Builder) Count() int32 { return b.count }

package protocol

// Append appends a new kmsg element with Kafka's defaults to list, and returns a pointer to it for the caller to fill
// in. The pointer is valid until the list grows again.
func Append[T any, P interface {
	*T
	Default()
}](list *[]T) P {
	*list = append(*list, *new(T))
	added := P(&(*list)[len(*list)-1])
	added.Default()
	return added
}

// ValueOr returns the value of a nullable kmsg field, or the argument null if field is nil.
func ValueOr[T any](field *T, null T) T {
	if field == nil {
		return null
	}
	return *field
}

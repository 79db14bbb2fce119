// Package progress finds out who is in a group of any type, and how far it has consumed its topics. It uses ordinary
// requests, so it works with any broker. The waits and the diagnosis of a group both rest on it, so they always agree.
//
//	describe.go  the state and the members of a group
//	reading.go   its offsets, compared with the ends of the logs; share.go finds those of a share group
//	unread.go    which records count; running.go counts them in a log that keeps growing
//	backlog.go   the partitions in which it is not at the end
//	errors.go    which errors are worth another attempt
package progress

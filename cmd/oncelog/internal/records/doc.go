// Package records has the commands that write and read records: produce, consume, find and save.
//
//	produce.go              oncelog produce
//	produce_send.go         turns lines into records, sends them, and reports the results
//	produce_size.go         keeps batches within the topic's limit
//	produce_timeout.go      finds out why records have timed out
//	produce_partitioner.go  chooses and checks partitions
//	produce_schema.go       encodes values with a schema
//	csv.go                  reads records from CSV
//	consume.go              oncelog consume
//	consume_end.go          detects the end of the log
//	consume_group.go        commits, and waits for a coordinator that is unavailable
//	consume_share.go        consumes in a share group
//	consume_waiting.go      reports the records that an open transaction holds back
//	print.go                formats records
//	deserializer.go         decodes records that have schemas
//	find.go                 oncelog find
//	save.go                 oncelog save
package records

// Package search lists and searches the records of any Kafka-compatible cluster, newest first. The page's table, its search
// and oncelog find all use it; code outside broker/ calls logread.Search.
//
// Kafka can only be read forward. So each partition is read in chunks, from its end to its start, and the matches of all
// partitions are merged by their timestamps. The records of one partition always stay in the order of their offsets.
//
//	search.go   the query, the limits, and the start of a run
//	page.go     merges the partitions
//	chunk.go    reads a range of offsets, and finds the state of transactions
//	follow.go   reports new records, ended transactions and deletions
//	cluster.go  topics, leaders and offsets
//	fetch.go    Fetch requests and their retries; ahead.go fetches the next chunk during a search
//	cursor.go   the position between two pages
//	match.go    decides whether a record matches; text.go compares texts, fields.go fields, and walker.go walks JSON
//	content.go  decodes keys and values: schemas, compression and UTF-16
//	record.go   a record as JSON
package search

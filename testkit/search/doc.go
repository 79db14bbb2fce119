// Package search lists and searches the records of any Kafka-compatible cluster, newest first. The console and
// oncelog find use it.
//
// This package is part of oncelog's implementation; docs/guides/go.md lists the packages to use.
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
//	cursor.go   the position between two pages; oldest.go finds that of the first records
//	match.go    decides whether a record matches; text.go compares texts, fields.go fields, and walker.go walks JSON
//	terms.go    the ways in which the text of a query is read
//	readable.go the forms of a key or value that are searched, and the one that is shown
//	content.go  integers, compression and UTF-16; schemas.go decodes with schemas
//	record.go   a record as JSON
//	newest.go   the newest record with a key
package search

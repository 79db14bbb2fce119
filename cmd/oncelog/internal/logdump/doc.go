// Package logdump has the command log, which shows the batches of a partition.
//
//	dump.go     log dump, from files or from a broker
//	decode.go   decodes the records of internal topics
//	compare.go  compares the replicas in several data directories
package logdump

package main

import (
	"fmt"
	"strings"
)

// An update is work on a row that exists before the run. from and to are the row's last column; an empty to deletes the row.
type update struct{ command, from, to string }

// updates has the variants that add no row. Each is idempotent, so truth.go holds for them with dedup=yes.
var updates = map[string]update{
	"status":   {"UPDATE", "open", "paid"},
	"flag":     {"UPDATE", "0", "1"},
	"deletion": {"DELETE", "open", ""},
}

// updaters lists a correct and a faulty consumer for each update.
var updaters = []string{
	"one,after,retry,database,yes,one,text,finish,safe+status",
	"one,before,retry,database,yes,one,text,finish,safe+status",
	"size,after,exit,database,yes,one,numbers,finish,safe+flag",
	"size,after,skip,database,yes,one,numbers,finish,safe+flag",
	"timer,after,retry,database,yes,many,numbers,finish,safe+deletion",
	"timer,timer,retry,database,yes,many,numbers,finish,safe+deletion",
}

// changesRows reports whether the consumer has one of the updates.
func (c combination) changesRows() bool { return updates[c["variant"]] != update{} }

// row returns the line of o in the table, or "" without a value.
func (o order) row(value string) string {
	if value == "" {
		return ""
	}
	return fmt.Sprintf("%v|%d|%d|%s\n", o.Key, o.Quantity, o.Event, value)
}

// apply returns table after the work on o.
func (u update) apply(table []byte, o order) []byte {
	return []byte(strings.Replace(string(table), o.row(u.from), o.row(u.to), 1))
}

// initialTable returns the table with which each run of c begins.
func initialTable(c combination) (table []byte) {
	for _, o := range orders(c) {
		table = append(table, o.row(updates[c["variant"]].from)...)
	}
	return table
}

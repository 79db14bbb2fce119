package consumer

import (
	"slices"
	"strings"
)

// A Table maps names to values. It is a sorted slice: most groups have only a few members, for which a map would take
// more memory and more time to copy.
type Table[V any] []Named[V]

// A Named is an entry of a Table.
type Named[V any] struct {
	Name  string
	Value V
}

func (t Table[V]) find(name string) (at int, ok bool) {
	return slices.BinarySearchFunc(t, name, func(e Named[V], name string) int { return strings.Compare(e.Name, name) })
}

// Get returns the value of a name, or the zero value if the table does not have the name.
func (t Table[V]) Get(name string) V {
	if at, ok := t.find(name); ok {
		return t[at].Value
	}
	var none V
	return none
}

// Set inserts or replaces the value for name.
func (t *Table[V]) Set(name string, value V) {
	at, ok := t.find(name)
	if !ok {
		*t = slices.Insert(*t, at, Named[V]{Name: name})
	}
	(*t)[at].Value = value
}

// Delete removes the entry for name, if there is one.
func (t *Table[V]) Delete(name string) {
	if at, ok := t.find(name); ok {
		*t = slices.Delete(*t, at, at+1)
	}
}

// names returns all names, sorted.
func (t Table[V]) names() []string {
	all := make([]string, len(t))
	for i, e := range t {
		all[i] = e.Name
	}
	return all
}

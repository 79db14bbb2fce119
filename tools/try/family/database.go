package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
)

// An order is the value of an input record.
type order struct {
	Key      any `json:"order"`
	Event    int `json:"event"` // unique, also if keys repeat
	Quantity int `json:"quantity"`
}

// A database keeps one table in a file, as psql -At prints it: a serial id, the order's key, quantity and event, and the
// time. A request is "INSERT UNIQUE ORDERS", where UNIQUE is true or false, and ORDERS is a JSON array. With UPDATE in
// place of INSERT, the table has only the last event of each key, and UNIQUE rejects an older one.
type database struct {
	file   string
	update update // if it is not zero, each request applies it instead

	mu     sync.Mutex // guards the file and serial
	serial int
}

// serve handles one request on each connection, until l is closed.
func (d *database) serve(l net.Listener) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		go func() {
			defer conn.Close()
			request, err := bufio.NewReader(conn).ReadString('\n')
			if err == nil {
				err = d.insert(request)
			}
			if err != nil {
				fmt.Fprintln(conn, err)
				return
			}
			fmt.Fprintln(conn, "OK")
		}()
	}
}

// insert applies a request atomically. As in PostgreSQL, a row that violates the unique key still uses a serial id.
func (d *database) insert(request string) error {
	var unique bool
	var command, array string
	var orders []order
	if _, err := fmt.Sscanf(request, "%s %t %s", &command, &unique, &array); err != nil {
		return err
	}
	if err := json.Unmarshal([]byte(array), &orders); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	table, err := os.ReadFile(d.file)
	if err != nil {
		return err
	}
	if len(table) == 0 { // --before has emptied it
		d.serial = 0
	}
	for _, o := range orders {
		d.serial++
		if command == d.update.command {
			table = d.update.apply(table, o)
		} else if command == "UPDATE" {
			table = upsert(table, o, unique)
		} else if !unique || !strings.Contains(string(table), fmt.Sprintf("|%d|", o.Event)) {
			table = fmt.Appendf(table, "%d|%v|%d|%d|%s\n", d.serial, o.Key, o.Quantity, o.Event,
				time.Now().Format("2006-01-02 15:04:05.000000-07"))
		}
	}
	if err := os.WriteFile(d.file+".new", table, 0o644); err != nil {
		return err
	}
	return os.Rename(d.file+".new", d.file)
}

// upsert returns table with the row of o in place of the one with its key. If onlyNewer is set, a later event stays.
func upsert(table []byte, o order, onlyNewer bool) []byte {
	rows := slices.Collect(strings.Lines(string(table)))
	key := fmt.Sprintf("%v|", o.Key)
	row := fmt.Sprintf("%s%d\n", key, o.Event)
	switch at := slices.IndexFunc(rows, func(r string) bool { return strings.HasPrefix(r, key) }); {
	case at < 0:
		rows = append(rows, row)
	case !onlyNewer || row > rows[at]: // all events have four digits
		rows[at] = row
	}
	slices.Sort(rows)
	return []byte(strings.Join(rows, ""))
}

package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net"
	"os"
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
// time. Its only request is "INSERT UNIQUE ORDERS", where UNIQUE is true or false, and ORDERS is a JSON array.
type database struct {
	file string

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
	var array string
	var orders []order
	if _, err := fmt.Sscanf(request, "INSERT %t %s", &unique, &array); err != nil {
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
		if !unique || !strings.Contains(string(table), fmt.Sprintf("|%d|", o.Event)) {
			table = fmt.Appendf(table, "%d|%v|%d|%d|%s\n", d.serial, o.Key, o.Quantity, o.Event, time.Now().Format("2006-01-02 15:04:05.000000-07"))
		}
	}
	if err := os.WriteFile(d.file+".new", table, 0o644); err != nil {
		return err
	}
	return os.Rename(d.file+".new", d.file)
}

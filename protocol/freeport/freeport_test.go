package freeport

import (
	"fmt"
	"os"
	"testing"
)

// Address never returns the same port twice, although the port stays free until its broker listens on it.
func TestAddressGivesAPortOnce(t *testing.T) {
	given := map[string]bool{}
	for range 1000 {
		address, err := Address()
		if err != nil {
			t.Fatal(err)
		}
		if given[address] {
			t.Fatalf("%s was given twice, the second time as one of %d", address, len(given)+1)
		}
		given[address] = true
	}
}

// The ports that Listen chooses from lie below the system's ephemeral range, so the system does not assign them to a
// program that requests any free port.
func TestPortsAreNotThoseOfTheSystem(t *testing.T) {
	text, err := os.ReadFile("/proc/sys/net/ipv4/ip_local_port_range")
	if err != nil {
		t.Skip("this system does not say which ports it gives: ", err)
	}
	var first, last int
	if _, err := fmt.Sscan(string(text), &first, &last); err != nil {
		t.Fatal(err)
	}
	if first < 32768 {
		t.Skip("this machine gives other ports than Linux does by default")
	}
	if highest := lowest + count - 1; highest >= first {
		t.Errorf("the highest port is %d, and the system gives those from %d on", highest, first)
	}
}

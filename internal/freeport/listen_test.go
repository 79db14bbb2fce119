package freeport

import (
	"errors"
	"net"
	"os"
	"slices"
	"strconv"
	"syscall"
	"testing"
)

// checked listens as ListenAt does on systems other than Linux.
var checked = net.ListenConfig{Control: checkUnused}

func TestAServedPortIsRefusedBeforeItIsBound(t *testing.T) {
	other, err := checked.Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	port := other.Addr().(*net.TCPAddr).Port
	for _, host := range []string{"127.0.0.1", "localhost", "", "0.0.0.0"} {
		_, err := checked.Listen(t.Context(), "tcp", net.JoinHostPort(host, strconv.Itoa(port)))
		if _, fromBind := errors.AsType[*os.SyscallError](err); fromBind || !errors.Is(err, syscall.EADDRINUSE) {
			t.Errorf("host %q: %v, want EADDRINUSE from the check", host, err)
		}
		// Callers try other ports if the error names one that they have chosen.
		if failed, ok := errors.AsType[*net.OpError](err); !ok || failed.Addr.(*net.TCPAddr).Port != port {
			t.Errorf("host %q: %v does not name port %d", host, err, port)
		}
	}
}

// A restarted broker gets its port back, although connections of its last run still exist.
func TestAPortWithOnlyOldConnectionsIsUnused(t *testing.T) {
	first, err := ListenAt("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	client, err := net.Dial("tcp", first.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	served, err := first.Accept()
	if err := errors.Join(err, first.Close()); err != nil {
		t.Fatal(err)
	}
	defer served.Close()
	if err := checkUnused("tcp", first.Addr().String(), nil); err != nil {
		t.Error(err)
	}
}

func TestOnlyThisMachineIsChecked(t *testing.T) {
	cases := map[string][]string{"::": {"127.0.0.1", "::1"}, "::1": {"::1"}, "203.0.113.77": nil}
	own, err := net.InterfaceAddrs()
	if err != nil {
		t.Fatal(err)
	}
	for _, address := range own {
		if network, ok := address.(*net.IPNet); ok {
			cases[network.IP.String()] = []string{network.IP.String()}
		}
	}
	for ip, want := range cases {
		if got, err := hostsToCheck(net.ParseIP(ip)); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %q, %v; want %q", ip, got, err, want)
		}
	}
}

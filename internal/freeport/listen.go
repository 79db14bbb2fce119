package freeport

import (
	"context"
	"net"
	"runtime"
	"slices"
	"strconv"
	"syscall"
	"time"
)

// connectTimeout bounds a connection to this machine, which a firewall may drop instead of refusing it.
const connectTimeout = time.Second

// ListenAt is like net.Listen, but on every system it fails if another server accepts connections at the address.
// oserr.IsAddressInUse recognizes that error.
//
// Linux refuses to bind 127.0.0.1:9092 while another socket listens on that port for all addresses, and the reverse.
// macOS (in_pcbbind in XNU) and Windows allow both, and give new connections to the more specific address.
func ListenAt(network, address string) (net.Listener, error) {
	var config net.ListenConfig
	if runtime.GOOS != "linux" {
		config.Control = checkUnused
	}
	return config.Listen(context.Background(), network, address)
}

// checkUnused returns EADDRINUSE if a server on this machine accepts connections at the numeric address. It is a Control
// function of net.ListenConfig, which runs before the socket is bound.
func checkUnused(_, address string, _ syscall.RawConn) error {
	at, err := net.ResolveTCPAddr("tcp", address)
	if err != nil || at.Port == 0 {
		return err
	}
	hosts, err := hostsToCheck(at.IP)
	if err != nil {
		return err
	}
	for _, host := range hosts {
		if conn, err := net.DialTimeout("tcp", net.JoinHostPort(host, strconv.Itoa(at.Port)), connectTimeout); err == nil {
			_ = conn.Close() // it has carried no data
			return syscall.EADDRINUSE
		}
	}
	return nil
}

// hostsToCheck returns the addresses at which local clients would reach a listener on ip. It returns none for the
// address of another machine, which cannot be bound.
func hostsToCheck(ip net.IP) ([]string, error) {
	switch {
	case ip == nil, ip.IsUnspecified():
		return []string{"127.0.0.1", "::1"}, nil
	case ip.IsLoopback():
		return []string{ip.String()}, nil
	}
	own, err := net.InterfaceAddrs()
	isOwn := slices.ContainsFunc(own, func(address net.Addr) bool {
		network, ok := address.(*net.IPNet)
		return ok && network.IP.Equal(ip)
	})
	if !isOwn {
		return nil, err
	}
	return []string{ip.String()}, nil
}

package serve

import (
	"net"
	"testing"
	"testing/fstest"
)

// containerFiles returns the files of a Docker container whose gateways are 172.17.0.1 and fd00::1.
func containerFiles() fstest.MapFS {
	return fstest.MapFS{
		".dockerenv":             {},
		"sys/class/net/eth0/mtu": {},
		"proc/net/route": {Data: []byte("Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT\n" +
			"eth0\t00000000\t010011AC\t0003\t0\t0\t0\t00000000\t0\t0\t0\n" +
			"eth0\t000011AC\t00000000\t0001\t0\t0\t0\t0000FFFF\t0\t0\t0\n")},
		"proc/net/ipv6_route": {Data: []byte(
			"fd000000000000000000000000000000 40 00000000000000000000000000000000 00 00000000000000000000000000000000 00000100 00000001 00000000 00000001 eth0\n" +
				"00000000000000000000000000000000 00 00000000000000000000000000000000 00 fd000000000000000000000000000001 00000400 00000001 00000000 00000003 eth0\n")},
	}
}

func TestForwardedConnectionsOfAContainer(t *testing.T) {
	_, subnet4, _ := net.ParseCIDR("172.17.0.0/16")
	_, subnet6, _ := net.ParseCIDR("fd00::/64")
	n := containerIn(containerFiles(), func() ([]net.Addr, error) {
		return []net.Addr{subnet4, subnet6, &net.IPNet{IP: net.IPv4(127, 0, 0, 1), Mask: net.CIDRMask(8, 32)}}, nil
	})
	if n == nil {
		t.Fatal("the container was not recognized")
	}
	for remote, want := range map[string]bool{
		"172.17.0.1":   true,  // the host, through Docker's proxy
		"fd00::1":      true,  // likewise
		"192.168.65.1": true,  // the host, through Docker Desktop
		"172.17.0.3":   false, // a neighboring container, which connects directly
		"fd00::3":      false,
		"127.0.0.1":    false, // a client in the same container
	} {
		if got := n.forwarded(nil, &net.TCPAddr{IP: net.ParseIP(remote), Port: 40000}); got != want {
			t.Errorf("%s came through a mapped port: %v, want %v", remote, got, want)
		}
	}
}

// containerIn returns nil outside a container, and in one that uses the host's network (a hardware or bridge interface
// is visible), since clients then dial its own addresses.
func TestHostsAreNoContainers(t *testing.T) {
	for name, change := range map[string]func(fstest.MapFS){
		"no container":                     func(files fstest.MapFS) { delete(files, ".dockerenv") },
		"a network card":                   func(files fstest.MapFS) { files["sys/class/net/eth0/device/vendor"] = &fstest.MapFile{} },
		"the bridge of Docker on the host": func(files fstest.MapFS) { files["sys/class/net/docker0/bridge/x"] = &fstest.MapFile{} },
	} {
		files := containerFiles()
		change(files)
		if containerIn(files, nil) != nil {
			t.Errorf("%s: taken for a container with a network of its own", name)
		}
	}
}

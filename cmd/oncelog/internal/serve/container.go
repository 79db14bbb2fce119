package serve

import (
	"encoding/hex"
	"io/fs"
	"net"
	"os"
	"path"
	"slices"
	"strings"
)

// A containerNetwork is the network of the container that runs this program. Other machines reach it only through mapped ports.
type containerNetwork struct {
	subnets  []*net.IPNet
	gateways []net.IP
}

// containerHere returns the network of the container in which this program runs. It returns nil outside a container, in
// a container that shares its host's network, and in Kubernetes, whose pods reach each other directly.
func containerHere() *containerNetwork {
	if os.Getenv("KUBERNETES_SERVICE_HOST") != "" {
		return nil
	}
	return containerIn(os.DirFS("/"), net.InterfaceAddrs)
}

// containerIn returns the container's network if root has a file that Docker or Podman leaves in each container, and
// nil otherwise. It also returns nil if a hardware or bridge interface shows that the network is the host's. It calls
// ownAddresses only in a container, because that delays the start.
func containerIn(root fs.FS, ownAddresses func() ([]net.Addr, error)) *containerNetwork {
	exists := func(name string) bool {
		_, err := fs.Stat(root, name)
		return err == nil
	}
	if !exists(".dockerenv") && !exists("run/.containerenv") {
		return nil
	}
	const interfaces = "sys/class/net"
	all, _ := fs.ReadDir(root, interfaces) // empty if the directory does not exist
	for _, one := range all {
		if exists(path.Join(interfaces, one.Name(), "device")) || exists(path.Join(interfaces, one.Name(), "bridge")) {
			return nil
		}
	}
	addresses, err := ownAddresses()
	if err != nil {
		return nil // the network is unknown
	}
	n := &containerNetwork{gateways: gateways(root)}
	for _, a := range addresses {
		if subnet, ok := a.(*net.IPNet); ok && !subnet.IP.IsLoopback() {
			n.subnets = append(n.subnets, subnet)
		}
	}
	return n
}

// gateways returns the gateways of the default IPv4 and IPv6 routes in Linux's /proc under root. In Docker, they lead to the host.
func gateways(root fs.FS) (all []net.IP) {
	const none4, none6 = "00000000", "00000000000000000000000000000000"
	add := func(text string, reversed bool) {
		ip, err := hex.DecodeString(text)
		if err != nil || len(ip) != net.IPv4len && len(ip) != net.IPv6len {
			return
		}
		if reversed {
			slices.Reverse(ip)
		}
		all = append(all, ip)
	}
	for _, f := range table(root, "proc/net/route") { // interface, destination, gateway in the byte order of the machine
		if len(f) > 2 && f[1] == none4 && f[2] != none4 {
			add(f[2], true)
		}
	}
	for _, f := range table(root, "proc/net/ipv6_route") { // destination, its length, source, its length, next hop
		if len(f) > 4 && f[0] == none6 && f[1] == "00" && f[4] != none6 {
			add(f[4], false)
		}
	}
	return all
}

// table reads a file and splits each line into whitespace-separated fields. It returns nil if the file cannot be read.
func table(root fs.FS, name string) (lines [][]string) {
	text, _ := fs.ReadFile(root, name)
	for line := range strings.Lines(string(text)) {
		lines = append(lines, strings.Fields(line))
	}
	return lines
}

// forwarded reports whether a connection came in through a mapped port: from a gateway, which represents the host, or
// from outside the container's subnets.
func (n *containerNetwork) forwarded(_, remote net.Addr) bool {
	tcp, ok := remote.(*net.TCPAddr)
	if !ok || tcp.IP.IsLoopback() {
		return false
	}
	return slices.ContainsFunc(n.gateways, tcp.IP.Equal) ||
		!slices.ContainsFunc(n.subnets, func(s *net.IPNet) bool { return s.Contains(tcp.IP) })
}

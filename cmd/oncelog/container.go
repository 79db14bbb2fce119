package main

import (
	"encoding/hex"
	"io/fs"
	"net"
	"os"
	"path"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
)

// A containerNetwork is the network of a container that runs this program, which
// other machines reach through mapped ports only.
type containerNetwork struct {
	subnets  []*net.IPNet
	gateways []net.IP
}

// containerHere finds out where this program runs. nil: in no container, in one that
// shares the network of its host, or in Kubernetes, whose pods reach each other.
func containerHere() *containerNetwork {
	if os.Getenv("KUBERNETES_SERVICE_HOST") != "" {
		return nil
	}
	return containerIn(os.DirFS("/"), net.InterfaceAddrs)
}

// containerIn looks for the files that Docker and Podman leave in each container.
// Hardware or a bridge among the interfaces shows that they are those of the host.
// Only a container asks for its addresses, because that delays the start.
func containerIn(root fs.FS, ownAddresses func() ([]net.Addr, error)) *containerNetwork {
	exists := func(name string) bool {
		_, err := fs.Stat(root, name)
		return err == nil
	}
	if !exists(".dockerenv") && !exists("run/.containerenv") {
		return nil
	}
	const interfaces = "sys/class/net"
	all, _ := fs.ReadDir(root, interfaces) // none, if the folder is not there
	for _, one := range all {
		if exists(path.Join(interfaces, one.Name(), "device")) || exists(path.Join(interfaces, one.Name(), "bridge")) {
			return nil
		}
	}
	addresses, err := ownAddresses()
	if err != nil {
		return nil // nothing is known of the network
	}
	n := &containerNetwork{gateways: gateways(root)}
	for _, a := range addresses {
		if subnet, ok := a.(*net.IPNet); ok && !subnet.IP.IsLoopback() {
			n.subnets = append(n.subnets, subnet)
		}
	}
	return n
}

// gateways reads where the default routes of Linux lead. Docker's lead to the host.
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

// table splits a file into lines of fields; one that is not there has none.
func table(root fs.FS, name string) (lines [][]string) {
	text, _ := fs.ReadFile(root, name)
	for line := range strings.Lines(string(text)) {
		lines = append(lines, strings.Fields(line))
	}
	return lines
}

// forwarded says whether a connection came in through a mapped port: from the host,
// which its gateway stands for, or from outside of the container's networks.
func (n *containerNetwork) forwarded(_, remote net.Addr) bool {
	tcp, ok := remote.(*net.TCPAddr)
	if !ok || tcp.IP.IsLoopback() {
		return false
	}
	return slices.ContainsFunc(n.gateways, tcp.IP.Equal) ||
		!slices.ContainsFunc(n.subnets, func(s *net.IPNet) bool { return s.Contains(tcp.IP) })
}

// memoryLimit is how many bytes the processes of this container may take, 0 if there is
// no limit. It stands in one of two files, by the version of Linux's control groups.
func memoryLimit(root fs.FS) int64 {
	for _, name := range []string{"sys/fs/cgroup/memory.max", "sys/fs/cgroup/memory/memory.limit_in_bytes"} {
		text, _ := fs.ReadFile(root, name)
		limit, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
		if err == nil && limit < 1<<60 { // version 1 says none with its largest number, version 2 with a word
			return limit
		}
	}
	return 0
}

// obeyMemoryLimit keeps the broker below the limit of its container, at which Linux would
// kill it. Go collects garbage before three quarters of it are taken, for the page cache
// and the buffers of the kernel count, too; GOMEMLIMIT wins. And requests that arrive
// together may take a sixth: with more, four producers at full speed are too much for 64 MB.
func obeyMemoryLimit(limit int64, properties map[string]string) {
	const unlimited = 512 << 20 // the default of queued.max.request.bytes
	if limit == 0 {
		return
	}
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(limit / 4 * 3)
	}
	if limit/6 < unlimited {
		setDefault(properties, "queued.max.request.bytes", strconv.FormatInt(limit/6, 10))
	}
}

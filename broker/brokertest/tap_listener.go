package brokertest

import (
	"cmp"
	"context"
	"errors"
	"net"
	"strconv"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/oncelog/oncelog/broker/brokertest/internal/intercept"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/memnet"
)

// A listenFunc has the signature of net.Listen.
type listenFunc = func(network, address string) (net.Listener, error)

// plaintextPort returns the configured port of the first listener, or "" unless that is PLAINTEXT in name and protocol.
func plaintextPort(properties map[string]string) string {
	first, _, _ := strings.Cut(properties["listeners"], ",")
	address, plain := strings.CutPrefix(strings.TrimSpace(first), "PLAINTEXT://")
	if !plain || strings.Contains(","+strings.ReplaceAll(properties["listener.security.protocol.map"], " ", ""), ",PLAINTEXT:S") {
		return ""
	}
	return address[strings.LastIndexByte(address, ':')+1:]
}

// tapped returns a function like listen that puts a tap on each connection of the first listener, if that is PLAINTEXT.
func (s *Server) tapped(listen listenFunc) listenFunc {
	var port string // of the first listener, once it is open; localhost opens it for two addresses
	return func(network, address string) (net.Listener, error) {
		l, err := listen(network, address)
		configured := plaintextPort(s.properties)
		if err != nil || configured == "" || !strings.HasSuffix(address, ":"+cmp.Or(port, configured)) {
			return l, err
		}
		port = strconv.Itoa(int(protocol.PortOf(l.Addr())))
		return &tapListener{l, s}, nil
	}
}

// A tapListener accepts the connections of a server's clients.
type tapListener struct {
	net.Listener
	server *Server
}

func (l *tapListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	c = intercept.Wrap(l.server.Network, l.server.host, c)
	return &tap{
		Conn:   c,
		see:    func(head []byte) { l.server.faults.seeRequest(c, head) },
		divert: func(client func() net.Conn) net.Conn { return l.server.divert(c, client) },
	}, nil
}

// divert implements tap.divert for the connection c.
func (s *Server) divert(c net.Conn, client func() net.Conn) net.Conn {
	p := s.faults.proxy.Load()
	if p == nil && s.faults.used.Load() {
		return nil
	}
	if _, own := s.faults.own.Load(c.RemoteAddr().String()); own {
		return nil
	}
	s.faults.used.Store(true)
	if p == nil {
		return nil
	}
	near, far := pipe()
	p.Relay(client(), &addressedConn{near, c.RemoteAddr()}, s.configuredID())
	return far
}

// configuredID returns the node id, also before the broker has finished starting.
func (s *Server) configuredID() int32 {
	node, _ := strconv.Atoi(cmp.Or(s.properties["node.id"], s.properties["broker.id"], "1")) // the broker has checked it
	return int32(node)
}

// An addressedConn has the address by which the broker knows the client, so that the proxy's events match the broker's.
type addressedConn struct {
	net.Conn
	local net.Addr
}

func (c *addressedConn) LocalAddr() net.Addr { return c.local }

// pipe returns the two ends of a connection in memory. Unlike those of net.Pipe, they have buffers, as sockets do.
func pipe() (near, far net.Conn) {
	const address = "127.0.0.1:1"
	network := memnet.New()
	l, err := network.Listen("tcp", address)
	var both errgroup.Group
	if err == nil {
		both.Go(func() (err error) {
			far, err = l.Accept()
			return err
		})
		near, err = network.Dial(context.Background(), "tcp", address)
	}
	if err := errors.Join(err, both.Wait()); err != nil {
		panic(err) // nothing else uses this network
	}
	return near, far
}

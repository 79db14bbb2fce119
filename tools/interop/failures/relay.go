package main

import (
	"bufio"
	"encoding/binary"
	"io"
	"net"
	"regexp"
	"strconv"
	"sync"
)

// A network carries the connections between the nodes of Kafka, so that it can isolate the victim. Clients do not use it.
type network struct {
	cut sync.RWMutex // locked while the victim is isolated; no byte then passes on its connections
}

// ofVictim matches the client ids with which the victim connects to other nodes, such as broker-3-fetcher-0 and raft-client-3.
var ofVictim = regexp.MustCompile(`(^|-)` + strconv.Itoa(victim) + `($|-)`)

// relay forwards the connections of listener to the address of a node, until listener is closed.
func (n *network) relay(listener net.Listener, node int, address string) {
	for {
		from, err := listener.Accept()
		if err != nil {
			return
		}
		go n.forward(from, node, address)
	}
}

// forward copies in both directions until one fails. Kafka logs that, and connects again.
func (n *network) forward(from net.Conn, node int, address string) {
	defer from.Close()
	requests := bufio.NewReader(from)
	clientID, err := peekClientID(requests)
	if err != nil {
		return
	}
	to, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer to.Close()
	var up, down io.Writer = to, from
	if node == victim || ofVictim.MatchString(clientID) {
		up = cutWriter{n, to}
		down = cutWriter{n, from}
	}
	ended := make(chan struct{}, 2)
	pipe := func(w io.Writer, r io.Reader) {
		_, _ = io.Copy(w, r)
		ended <- struct{}{}
	}
	go pipe(up, requests)
	go pipe(down, to)
	<-ended
}

// peekClientID returns the client id of the next request.
func peekClientID(requests *bufio.Reader) (string, error) {
	const start = 14 // after the size, the key, the version, the correlation id and the length of the client id
	head, err := requests.Peek(start)
	if err != nil {
		return "", err
	}
	length := max(int16(binary.BigEndian.Uint16(head[start-2:])), 0)
	head, err = requests.Peek(start + int(length))
	if err != nil {
		return "", err
	}
	return string(head[start:]), nil
}

// A cutWriter blocks while the victim is isolated.
type cutWriter struct {
	network *network
	to      io.Writer
}

func (w cutWriter) Write(data []byte) (int, error) {
	w.network.cut.RLock()
	defer w.network.cut.RUnlock()
	return w.to.Write(data)
}

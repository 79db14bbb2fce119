package hangup

import (
	"crypto/tls"
	"io"
	"net"
	"testing"
	"time"
)

func TestTheEndIsSeenBehindUnreadBytes(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	defer listener.Close()
	client, err := net.Dial("tcp", listener.Addr().String())
	must(err)
	server, err := listener.Accept()
	must(err)
	defer server.Close()
	_, err = client.Write([]byte("unread"))
	must(err)
	if Seen(server) {
		t.Error("the client is still connected")
	}
	must(client.Close())
	for began := time.Now(); !Seen(tls.Server(server, nil)); {
		if time.Since(began) > time.Minute {
			t.Fatal("the end is not seen through a wrapper")
		}
	}
	if rest, err := io.ReadAll(server); err != nil || string(rest) != "unread" {
		t.Errorf("read %q, %v", rest, err)
	}
}

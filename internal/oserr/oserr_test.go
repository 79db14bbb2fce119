package oserr

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
)

func TestIsReset(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	server, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(server.(*net.TCPConn).SetLinger(0), server.Close()); err != nil {
		t.Fatal(err)
	}
	_, err = client.Read(make([]byte, 1))
	if err == io.EOF { // Wine sometimes reports a reset only to the next write
		_, err = client.Write([]byte{0})
	}
	if !IsReset(err) || IsBrokenPipe(err) {
		t.Errorf("%v is not recognized as a reset", err)
	}
}

func TestIsBrokenPipe(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := w.WriteString("x"); !IsBrokenPipe(err) || IsReset(err) {
		t.Errorf("%v is not recognized as a broken pipe", err)
	}
}

func TestIsAddressInUse(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if _, err := net.Listen("tcp", l.Addr().String()); !IsAddressInUse(err) || IsReset(err) {
		t.Errorf("%v is not recognized as an address in use", err)
	}
}

package protocol

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"
)

// pair returns the two ends of a loopback connection.
func pair(t *testing.T) (near, far net.Conn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if near, err = net.Dial("tcp", l.Addr().String()); err != nil {
		t.Fatal(err)
	}
	if far, err = l.Accept(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = near.Close()
		_ = far.Close()
	})
	return near, far
}

// ReadFrame on a LargeFrameReader returns frames of all sizes complete, including small ones after large ones, however
// they are split into writes. A reader that waits for more bytes than will come hangs here.
func TestWholeReaderReadsEveryFrame(t *testing.T) {
	near, far := pair(t)
	sizes := []int{8, firstChunk, 100, firstChunk + 1, 8, 300_000, 8, wholeTestPiece, wholeTestPiece + 1, 9, 3*wholeTestPiece - 5, 2 << 20, 8}
	sent := make(chan error, 1)
	go func() {
		piece := 1
		for _, size := range sizes {
			for wire := framed(size); len(wire) > 0; piece = piece*3%250_007 + 1 {
				n := min(piece, len(wire))
				if _, err := near.Write(wire[:n]); err != nil {
					sent <- err
					return
				}
				wire = wire[n:]
			}
		}
		sent <- nil
	}()
	r := bufio.NewReaderSize(LargeFrameReader(far), firstChunk)
	var buf []byte
	for i, size := range sizes {
		frame, err := ReadFrame(r, maxFrame, buf, nil)
		if err != nil || !bytes.Equal(frame, framed(size)[4:]) {
			t.Fatalf("frame %d of %d bytes: got %d bytes, %v", i, size, len(frame), err)
		}
		buf = frame
	}
	if err := <-sent; err != nil {
		t.Fatal(err)
	}
}

// wholeTestPiece equals largeFrameWakeup on Linux; elsewhere it is an arbitrary size.
const wholeTestPiece = 512 << 10

func TestWholeReaderEnds(t *testing.T) {
	body := framed(1 << 20)
	tests := []struct {
		name string
		end  func(near, far net.Conn) error
		want error
	}{
		{"the peer leaves amid a frame", func(near, _ net.Conn) error { return near.Close() }, io.ErrUnexpectedEOF},
		{"the deadline comes", func(_, far net.Conn) error { return far.SetReadDeadline(time.Unix(1, 0)) }, os.ErrDeadlineExceeded},
		{"the connection is closed here", func(_, far net.Conn) error { return far.Close() }, net.ErrClosed},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			near, far := pair(t)
			if _, err := near.Write(body[:200_000]); err != nil {
				t.Fatal(err)
			}
			got := make(chan error, 1)
			go func() {
				_, err := ReadFrame(bufio.NewReaderSize(LargeFrameReader(far), firstChunk), maxFrame, make([]byte, 0, len(body)), nil)
				got <- err
			}()
			if err := test.end(near, far); err != nil {
				t.Fatal(err)
			}
			if err := <-got; !errors.Is(err, test.want) {
				t.Errorf("got %v, want %v", err, test.want)
			}
		})
	}
}

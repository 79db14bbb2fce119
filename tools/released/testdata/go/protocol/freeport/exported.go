package freeport

import context "context"
import net "net"

func Address() (string, error)                                      { panic(0) }
func Listen() (l net.Listener, err error)                           { panic(0) }
func ListenAt(network string, address string) (net.Listener, error) { panic(0) }

type Reservation struct {
	_ [0]func()
}

func (*Reservation) Port() (int, error)                                        { panic(0) }
func (*Reservation) Address() (string, error)                                  { panic(0) }
func (*Reservation) Release()                                                  { panic(0) }
func (*Reservation) Retry(ctx context.Context, start func() error) (err error) { panic(0) }

// Command worker runs the playground's brokers in a Web Worker. Its argument is the number of brokers.
//
// Go's standard library connects listeners and clients of one WebAssembly program with each
// other, so the brokers, their proxy and all clients are the same as on a machine.
package main

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"runtime/debug"
	"strconv"
	"syscall/js"

	"github.com/oncelog/oncelog/cmd/oncelog/playground"
)

// The memory of a WebAssembly program never shrinks, so garbage must not make it grow. The collector runs when garbage
// reaches half of the live heap, and continuously beyond memoryLimit.
const (
	garbagePercent = 50
	memoryLimit    = 160 << 20
)

// firstPort is the port that the page shows for the first broker.
const firstPort = 9092

func main() {
	debug.SetGCPercent(garbagePercent)
	debug.SetMemoryLimit(memoryLimit)
	// Do not use the browser's fetch, because a demo runs a server in this program.
	http.DefaultTransport.(*http.Transport).DialContext = new(net.Dialer).DialContext
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		js.Global().Call("postMessage", map[string]any{"failed": err.Error()})
	}
}

func run() error {
	brokers, err := strconv.Atoi(os.Args[len(os.Args)-1])
	if err != nil {
		return fmt.Errorf("the number of brokers: %w", err)
	}
	p, err := playground.Open(context.Background(), brokers, firstPort, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	js.Global().Set("onmessage", js.FuncOf(func(_ js.Value, args []js.Value) any {
		go serveRequest(p.Console, args[0].Get("data"))
		return nil
	}))
	js.Global().Call("postMessage", map[string]any{"ready": true})
	select {} // until the tab is closed
}

package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"

	"github.com/oncelog/oncelog/tools/interop/internal/driver"
	"github.com/oncelog/oncelog/tools/interop/internal/harness"
)

// controller is the id of Kafka's only controller. It is no broker, so no fault hits it.
const controller = 0

// A kafkaCluster is a controller and the brokers 1 to 3 of Apache Kafka, each in its own process.
type kafkaCluster struct {
	dir       string
	network   network
	relays    [4]net.Listener // by node: where the other nodes reach it
	clients   [4]string       // by node: where clients reach it
	processes [4]*exec.Cmd    // by node; nil unless it runs
}

func (k *kafkaCluster) start() {
	var err error
	k.dir, err = os.MkdirTemp("", "failures-")
	harness.Must("create a directory", err)
	fmt.Fprintln(os.Stderr, "the data and the logs of Kafka stay in", k.dir)
	for node := range k.relays {
		k.relays[node] = listen()
	}
	for node, relay := range k.relays {
		own := freeAddress()
		k.clients[node] = freeAddress()
		go k.network.relay(relay, node, own)
		harness.Must("create a directory", os.Mkdir(k.dirOf(node), 0o755))
		harness.Must("write the settings", os.WriteFile(filepath.Join(k.dirOf(node), "server.properties"), k.properties(node, own), 0o644))
	}
	for node := range k.processes {
		k.launch(node)
	}
}

func listen() net.Listener {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	harness.Must("listen", err)
	return listener
}

func freeAddress() string {
	listener := listen()
	defer listener.Close()
	return listener.Addr().String()
}

func (k *kafkaCluster) dirOf(node int) string { return filepath.Join(k.dir, strconv.Itoa(node)) }

// properties returns the settings of a node, whose relay forwards to the address own. All timeouts are Kafka's defaults.
func (k *kafkaCluster) properties(node int, own string) []byte {
	text := fmt.Appendf(nil, `node.id=%d
log.dirs=%s/log
controller.quorum.voters=%d@%s
controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,BROKERS:PLAINTEXT,CLIENTS:PLAINTEXT
log.cleaner.dedupe.buffer.size=4194304
`, node, k.dirOf(node), controller, k.relays[controller].Addr())
	if node == controller {
		return fmt.Appendf(text, `process.roles=controller
listeners=CONTROLLER://%s
advertised.listeners=CONTROLLER://%s
`, own, k.relays[node].Addr())
	}
	return fmt.Appendf(text, `process.roles=broker
inter.broker.listener.name=BROKERS
listeners=BROKERS://%s,CLIENTS://%s
advertised.listeners=BROKERS://%s,CLIENTS://%[2]s
`, own, k.clients[node], k.relays[node].Addr())
}

func (k *kafkaCluster) launch(node int) {
	process := exec.Command(filepath.Join(driver.Dir, "failures", "kafka.sh"), k.dirOf(node))
	process.Stderr = os.Stderr
	harness.Must("start Kafka", process.Start())
	k.processes[node] = process
}

func (k *kafkaCluster) kill(node int) {
	process := k.processes[node]
	if process == nil {
		return
	}
	k.processes[node] = nil
	harness.Must("kill Kafka", process.Process.Kill())
	if err := process.Wait(); !errors.As(err, new(*exec.ExitError)) {
		harness.Must("wait for Kafka", err)
	}
}

// signal sends the victim a signal such as STOP, which package syscall does not have on all systems.
func (k *kafkaCluster) signal(name string) {
	harness.Must("send SIG"+name, exec.Command("sh", "-c", fmt.Sprint("kill -s ", name, " ", k.processes[victim].Process.Pid)).Run())
}

func (k *kafkaCluster) bootstrap() string { return k.clients[1] }

func (k *kafkaCluster) fail(a *harness.Attempt, f fault) {
	switch f.act {
	case "kill":
		k.kill(victim)
		defer k.launch(victim)
	case "pause":
		k.signal("STOP")
		defer k.signal("CONT")
	case "isolate":
		k.network.cut.Lock()
		defer k.network.cut.Unlock()
	}
	pause(a, f.length)
}

func (k *kafkaCluster) stop() {
	for node, relay := range k.relays {
		k.kill(node)
		if relay != nil {
			harness.Must("close a relay", relay.Close())
		}
	}
}

// pause lets time pass, unless the attempt ends first.
func pause(a *harness.Attempt, d time.Duration) {
	select {
	case <-time.After(d):
	case <-a.Ctx.Done():
		harness.Must("wait", a.Ctx.Err())
	}
}

package admin

import "testing"

func TestANewBrokerOfALocalClusterListensOnLoopback(t *testing.T) {
	for _, c := range []struct{ own, other, want string }{
		{"localhost", "127.0.0.1", "PLAINTEXT://localhost:1,CONTROLLER://localhost:2"},
		{"::1", "localhost", "PLAINTEXT://[::1]:1,CONTROLLER://[::1]:2"},
		{"host4", "localhost", "PLAINTEXT://:1,CONTROLLER://:2"},
		{"localhost", "host1", "PLAINTEXT://:1,CONTROLLER://:2"},
		{"10.0.0.4", "10.0.0.1", "PLAINTEXT://:1,CONTROLLER://:2"},
	} {
		if got := listenersAt(listenHost(c.own, []string{c.other}), 1); got != c.want {
			t.Errorf("%s beside %s: listeners=%s, want %s", c.own, c.other, got, c.want)
		}
	}
}

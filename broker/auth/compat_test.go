package auth

import "testing"

func TestIsTLSSetting(t *testing.T) {
	for name, want := range map[string]bool{"ssl.key.password": true, "listener.name.ssl.ssl.key.password": true, "log.dirs": false} {
		if got := IsTLSSetting(name); got != want {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}

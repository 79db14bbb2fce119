package serve

import (
	"testing"

	"github.com/spf13/pflag"

	"github.com/oncelog/oncelog/log/vfs"
)

func TestOnlyTemporaryDataIsNotSynced(t *testing.T) {
	for _, c := range []struct {
		temporary bool
		fsync     string
		synced    bool
	}{
		{true, "", false}, {true, "never", false}, {true, "always", true}, {true, "interval=1s", true},
		{false, "", true}, {false, "never", true},
	} {
		files := diskOptions{temporary: c.temporary}.wrap(vfs.OS, map[string]string{fsyncSetting: c.fsync})
		if synced := files == vfs.OS; synced != c.synced {
			t.Errorf("%+v: the file system is %T", c, files)
		}
	}
}

func TestBootIDOfTheSystemComesFirst(t *testing.T) {
	for system, want := range map[string]string{"": "parent", "kernel": "kernel"} {
		if got := (diskOptions{boot: "parent"}).wrap(bootedFS{vfs.OS, system}, nil).Boot(); got != want {
			t.Errorf("with the system's id %q, the id is %q, want %q", system, got, want)
		}
	}
}

func TestDiskOptionsReachAChildProcess(t *testing.T) {
	for _, want := range []diskOptions{{}, {temporary: true}, {boot: newBootID()}} {
		var got diskOptions
		flags := pflag.NewFlagSet("serve", pflag.ContinueOnError)
		got.on(flags)
		if err := flags.Parse(want.arguments()); err != nil || got != want {
			t.Errorf("got %+v, %v; want %+v", got, err, want)
		}
	}
}

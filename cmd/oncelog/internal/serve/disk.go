package serve

import (
	"cmp"
	"crypto/rand"
	"errors"
	"io/fs"

	"github.com/spf13/pflag"

	"github.com/oncelog/oncelog/log/vfs"
)

// fsyncSetting is the setting for when a broker syncs records.
const fsyncSetting = "oncelog.fsync"

// The hidden flags with which a parent process passes its diskOptions to oncelog serve.
const (
	temporaryFlag = "temporary-data"
	bootFlag      = "boot-id"
)

// diskOptions describe what the command that owns the brokers can promise about their data. The zero value promises nothing.
type diskOptions struct {
	// temporary is true if no broker will open the data after the command has ended, and so not after a power failure.
	temporary bool
	// boot replaces the boot id on systems that have none. A broker that finds the id of its last run keeps its vote
	// after a kill, so the id must not outlive the command.
	boot string
}

// newBootID returns a value for diskOptions.boot.
func newBootID() string { return rand.Text() }

// on adds the hidden flags of oncelog serve that set o.
func (o *diskOptions) on(flags *pflag.FlagSet) {
	flags.BoolVar(&o.temporary, temporaryFlag, false, "the parent process deletes the data, so it is not synced")
	flags.StringVar(&o.boot, bootFlag, "", "the boot id, if the system has none")
	if err := errors.Join(flags.MarkHidden(temporaryFlag), flags.MarkHidden(bootFlag)); err != nil {
		panic(err) // the flags exist
	}
}

// arguments returns the arguments that pass o to oncelog serve.
func (o diskOptions) arguments() (args []string) {
	if o.temporary {
		args = append(args, "--"+temporaryFlag)
	}
	if o.boot != "" {
		args = append(args, "--"+bootFlag+"="+o.boot)
	}
	return args
}

// wrap returns the file system for a broker with the given properties. It returns files itself if o changes nothing,
// because only a broker on vfs.OS caches its metadata in a state file.
func (o diskOptions) wrap(files vfs.FS, properties map[string]string) vfs.FS {
	if o.temporary && cmp.Or(properties[fsyncSetting], "never") == "never" {
		files = unsyncedFS{files}
	}
	if o.boot != "" && files.Boot() == "" {
		files = bootedFS{files, o.boot}
	}
	return files
}

// An unsyncedFS skips all syncs. A killed process loses nothing by that. On macOS, each sync flushes the whole drive.
type unsyncedFS struct{ vfs.FS }

func (unsyncedFS) SyncDir(string) error { return nil }

func (u unsyncedFS) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	file, err := u.FS.OpenFile(name, flag, perm)
	if err != nil {
		return nil, err
	}
	return unsyncedFile{file}, nil
}

type unsyncedFile struct{ vfs.File }

func (unsyncedFile) Sync() error { return nil }

// A bootedFS reports a given boot id.
type bootedFS struct {
	vfs.FS
	boot string
}

func (b bootedFS) Boot() string { return b.boot }

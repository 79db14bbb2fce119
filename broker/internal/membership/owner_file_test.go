package membership

import (
	"errors"
	"os"
	"testing"

	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/log/vfs"
)

func TestFolderIsRefused(t *testing.T) {
	for name, c := range map[string]struct {
		text    string
		node    int32
		cluster string
		want    error // nil for any error
		ok      bool
	}{
		"its own":            {`{"version":2,"node.id":3}`, 3, "", nil, true},
		"of a newer program": {`{"version":3,"node.id":3}`, 3, "", ErrNewerFormat, false},
		"of another node":    {`{"version":2,"node.id":4}`, 3, "", nil, false},
		"damaged":            {`{"version":`, 3, "", nil, false},
		"of its cluster":     {`{"version":2,"node.id":3,"cluster.id":"a"}`, 3, "a", nil, true},
		"of another cluster": {`{"version":2,"node.id":3,"cluster.id":"b"}`, 3, "a", nil, false},
		"of no cluster":      {`{"version":2,"node.id":3}`, 3, "a", nil, false},
		"of a cluster":       {`{"version":2,"node.id":3,"cluster.id":"a"}`, 3, "", nil, false},
	} {
		files := vfs.NewMem()
		if err := files.MkdirAll("d", 0o700); err != nil {
			t.Fatal(err)
		}
		f, err := files.OpenFile("d/"+formatName, os.O_RDWR|os.O_CREATE, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.WriteAt([]byte(c.text), 0); err != nil {
			t.Fatal(err)
		}
		err = markDir(files, "d", format{NodeID: c.node, ClusterID: c.cluster})
		if (err == nil) != c.ok || c.want != nil && !errors.Is(err, c.want) {
			t.Errorf("%s: %v", name, err)
		}
		if left, err := settings.ReadFile(files, "d/"+formatName); err != nil || !c.ok && string(left) != c.text {
			t.Errorf("%s: a folder that was refused says %s, %v", name, left, err)
		}
		if left, _, err := readFormat(files, "d"); c.ok && (err != nil || left.Version != formatVersion || left.ClusterID != c.cluster) {
			t.Errorf("%s: %+v, %v; want version %d", name, left, err, formatVersion)
		}
	}
}

// markDir checks and writes the format file of a data directory, as a starting broker does.
func markDir(files vfs.FS, dir string, want format) error {
	_, mark, err := checkFormat(files, dir, want)
	if err != nil {
		return err
	}
	return mark()
}

func TestNewFolderOfAClusterStatesItsRequirements(t *testing.T) {
	files := vfs.NewMem()
	must(t, files.MkdirAll("d", 0o700))
	must(t, markDir(files, "d", format{NodeID: 3, ClusterID: "a"}))
	const want = `{"version":2,"node.id":3,"cluster.id":"a",` +
		`"permission.required":true,"both.listeners.required":true,"second.permission.required":true}` + "\n"
	if got, err := settings.ReadFile(files, "d/"+formatName); err != nil || string(got) != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}

func TestNewFolderIsMarkedWhole(t *testing.T) {
	files := vfs.NewMem()
	if err := files.MkdirAll("d", 0o700); err != nil {
		t.Fatal(err)
	}
	if err := markDir(files, "d", format{NodeID: 3}); err != nil {
		t.Fatal(err)
	}
	files.Crash(vfs.Lost, 0)
	if err := markDir(files, "d", format{NodeID: 3}); err != nil {
		t.Errorf("after a crash: %v", err)
	}
	if err := markDir(files, "d", format{NodeID: 4}); err == nil {
		t.Error("another node's folder was accepted")
	}
}

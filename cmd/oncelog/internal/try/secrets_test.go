package try

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/login"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

func TestATryStoresNoPasswordOfAURL(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("it needs sh, and the modes of Unix")
	}
	t.Parallel()
	const password = "open-sesame"
	s := settingsOf(t, "after")
	s.Program = append([]string{"sh", "-c", `echo "$0" >&2; exec "$@"`, "mysql://app:" + password + "@db/shop"}, s.Program...)
	s.Before = fmt.Sprintf(`echo mysql://app:%s@db | grep -q 'open.sesame'`, password)
	kill := plan.Failure{Act: plan.KillBefore, Step: story.Step{API: "OffsetCommit", Topic: "orders", Nth: 1}}
	r, store := tryThese(t, Options{Settings: s}, kill)
	r, err := store.Load(r.Try)
	if err != nil {
		t.Fatal(err)
	}
	if err := r.Settings.SetPasswords(nil); !strings.Contains(fmt.Sprint(err), "is not stored: add --user app@db:PASSWORD") {
		t.Errorf("without the password: %v", err)
	}
	if err := r.Settings.SetPasswords([]login.User{{Name: "app@db", Password: password}}); err != nil {
		t.Fatal(err)
	}
	if run, err := Again(t.Context(), Options{Store: store}, r, 2); err != nil || run.Outcome != verdict.Broken {
		t.Errorf("again: %s, %v", run.Result(), err)
	}
	checkNotStored(t, store, password)
	err = filepath.WalkDir(filepath.Join(store.Dir, r.Try), func(name string, d fs.DirEntry, err error) error {
		if err != nil || !d.IsDir() {
			return err
		}
		info, err := d.Info()
		if err == nil && info.Mode().Perm() != 0o700 {
			t.Errorf("%s has the mode %v", name, info.Mode())
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}

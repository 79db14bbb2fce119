package serve

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/login"
)

// tokenFile is the file from which the brokers of dev --processes read the token of their consoles.
const tokenFile = "page.token"

// ownFiles returns the names of the files that dev writes beside the brokers' data.
func (f *devFlags) ownFiles() (names []string) {
	if f.security.On() {
		names = append(names, login.ClientFile)
	}
	if f.security.TLS {
		names = append(names, login.CAFile)
	}
	if f.faults || f.processes {
		names = append(names, local.ControlFile)
	}
	if f.processes {
		names = append(names, tokenFile)
		for id := 1; id <= f.brokers; id++ {
			names = append(names, fmt.Sprintf("%d.properties", id)) // the broker's secret settings
		}
	}
	return names
}

// checkOwnFiles returns an error if dev would overwrite a file in dir that it has not written. That
// is any file, as long as dir has no data of a broker.
func (f *devFlags) checkOwnFiles(dir string) error {
	exists := func(name string) bool {
		_, err := os.Lstat(filepath.Join(dir, name))
		return err == nil
	}
	hasData := exists(ownFile)
	for id := 1; id <= f.brokers; id++ {
		hasData = hasData || exists(filepath.Join(fmt.Sprint(id), ownFile))
	}
	for _, name := range f.ownFiles() {
		if !hasData && exists(name) {
			return cli.Usage("dev would overwrite %s; keep the data in another directory, or remove the file", filepath.Join(dir, name))
		}
	}
	return nil
}

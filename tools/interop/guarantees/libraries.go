package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/tools/interop/internal/driver"
)

// A library is the newest version of a client.
type library struct {
	driver.Client
	versions []string // all that clients.txt has
}

// readLibraries returns the libraries of clients.txt in dir.
func readLibraries(dir string) (all []library, err error) {
	clients, err := driver.ReadClients(dir)
	for _, c := range clients {
		i := slices.IndexFunc(all, func(l library) bool { return l.Name == c.Name })
		if i < 0 {
			all = append(all, library{c, []string{c.Version}})
		} else if !c.NewGroups {
			all[i].versions = append(all[i].versions, c.Version)
		}
	}
	return all, err
}

// installVersion installs NAME@VERSION beside the pinned version, and returns that library.
func installVersion(ctx context.Context, pinned []library, wanted string) (l library, err error) {
	name, version, _ := strings.Cut(wanted, "@")
	var names []string
	for _, l := range pinned {
		if l.Name == name && version != "" {
			l.Client, err = l.InVersion(ctx, strings.TrimPrefix(version, "v"))
			return l, err
		}
		names = append(names, l.Name)
	}
	return l, fmt.Errorf("-library must be NAME@VERSION, with one of these names: %s", strings.Join(names, ", "))
}

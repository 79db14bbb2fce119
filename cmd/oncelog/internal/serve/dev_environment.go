package serve

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/internal/lazy"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/memnet"
)

// inherited is the part of the environment that configures the broker of dev --isolated. A test inherits the variables
// of its project, and those are often meant for the application's clients or for the broker in a Compose file.
type inherited struct {
	variables []string         // the KAFKA_* variables that apply, as NAME=value
	skipped   map[string]error // the reason for each other variable, by name
}

// placing matches the settings that decide where a broker listens, where it sends clients, and where it stores data.
var placing = lazy.Regexp(`^(listeners|listener\.security\.protocol\.map|advertised\..*|port|host\.name|` +
	`controller\.listener\.names|controller\.quorum\..*|inter\.broker\.listener\.name|security\.inter\.broker\.protocol|` +
	`process\.roles|zookeeper\.connect|log\.dirs?|metadata\.log\.dir)$`)

var (
	errPlacing = errors.New("a test's broker chooses its own addresses and directories")
	errPerNode = errors.New("dev chooses it for each broker of a cluster")
)

// inherit selects the KAFKA_* variables in environ that may configure a test's cluster of the given number of brokers.
func inherit(ctx context.Context, environ []string, brokers int) *inherited {
	in := &inherited{skipped: map[string]error{}}
	var candidates []string
	for _, variable := range slices.Sorted(slices.Values(environ)) {
		name, _, _ := strings.Cut(variable, "=")
		if !strings.HasPrefix(name, "KAFKA_") {
			continue
		}
		if err := checkPlacing(variable, brokers); err != nil {
			in.skipped[name] = err
			continue
		}
		candidates = append(candidates, variable)
	}
	in.keepValid(ctx, candidates, environ)
	return in
}

// checkPlacing returns an error if the variable, given as NAME=value, sets something that dev chooses for a test.
func checkPlacing(variable string, brokers int) error {
	properties, err := environmentProperties([]string{variable}, false)
	if err != nil {
		return err
	}
	for name, value := range properties {
		switch {
		case placing().MatchString(name), name == registrySetting && value != "on":
			return errPlacing
		case brokers > 1 && slices.Contains(ownSettings, name):
			return errPerNode
		}
	}
	return nil
}

// keepValid keeps the candidates that a broker accepts together, and skips the others. Placeholders in their values
// can refer to environ.
func (in *inherited) keepValid(ctx context.Context, candidates, environ []string) {
	if len(candidates) == 0 || checkVariables(ctx, candidates, environ) == nil {
		in.variables = candidates
		return
	}
	// A value can become valid through another one, such as its upper bound, so repeat while some are accepted.
	for before := -1; before < len(in.variables); {
		before = len(in.variables)
		candidates = slices.DeleteFunc(candidates, func(variable string) bool {
			name, _, _ := strings.Cut(variable, "=")
			with := append(slices.Clone(in.variables), variable)
			if in.skipped[name] = checkVariables(ctx, with, environ); in.skipped[name] != nil {
				return false
			}
			delete(in.skipped, name)
			in.variables = with
			return true
		})
	}
}

// checkVariables returns the error with which a broker would reject the settings in variables.
func checkVariables(ctx context.Context, variables, environ []string) error {
	properties, err := environmentProperties(variables, false)
	if err != nil {
		return err
	}
	if err := checkDecisive(properties); err != nil {
		return err
	}
	network := memnet.New()
	config := broker.Config{FS: vfs.NewMem(), Listen: network.Listen, Dial: network.Dial}
	if config.Properties, config.Providers, err = broker.ResolveProperties(properties, nil, environ); err != nil {
		return err
	}
	// Open checks all settings before it starts anything, and the canceled context ends it there.
	ctx, cancel := context.WithCancel(ctx)
	cancel()
	b, err := broker.Open(ctx, config)
	switch {
	case err == nil:
		return b.Close(context.WithoutCancel(ctx))
	case errors.Is(err, broker.ErrConfig):
		return err
	}
	return nil
}

// warnings returns one line for each skipped variable. in may be nil.
func (in *inherited) warnings() (lines []string) {
	if in == nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(in.skipped)) {
		reason := strings.ReplaceAll(in.skipped[name].Error(), "\n", "; ")
		lines = append(lines, fmt.Sprintf("the variable %s is skipped: %s", name, reason))
	}
	return lines
}

package logdump

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/log/compare"
	"github.com/oncelog/oncelog/log/vfs"
)

// A Comparison is the result of log dump --compare for one partition.
type Comparison struct {
	Partition string `json:"partition"`
	compare.Report
}

// compareDirs compares the replicas in dirs, which are either the directories of one partition or data directories, and
// prints the result for each partition. It returns an error if replicas differ.
func compareDirs(ctx context.Context, a *cli.App, dirs []string) error {
	if len(dirs) < 2 {
		return cli.Usage("--compare needs at least two directories, one for each replica")
	}
	partitions, replicated, different, entries := 0, 0, 0, 0
	err := CompareAll(ctx, dirs, func(c Comparison) error {
		partitions++
		if len(c.Positions) > 1 {
			replicated++
		}
		entries += c.Entries + c.Records
		if len(c.Differences) > 0 {
			different++
		}
		return printComparison(a, c)
	})
	if err != nil {
		return err
	}
	if different > 0 {
		return cli.Failed(cli.ExitFailed, "%d of %d partitions differ between their replicas", different, partitions)
	}
	if replicated == 0 {
		return cli.Failed(cli.ExitIncomplete, "nothing was compared, because no partition is in two of the directories")
	}
	if a.Format != "json" {
		_, err = fmt.Fprintf(a.Out, "%d partitions, %d entries and records compared: no difference\n", partitions, entries)
	}
	return err
}

// CompareAll compares the replicas of each partition that any of the directories contains, and calls each with the result.
func CompareAll(ctx context.Context, dirs []string, each func(Comparison) error) error {
	partitions, err := partitionsOf(dirs)
	if err != nil {
		return err
	}
	for _, name := range partitions {
		if err := ctx.Err(); err != nil {
			return err
		}
		c, err := compareCopies(name, dirs)
		if err != nil {
			return err
		}
		if err := each(c); err != nil {
			return err
		}
	}
	return nil
}

// partitionsOf returns the sorted names of the partitions in the data directories. It includes "" if one of dirs is
// itself a partition directory.
func partitionsOf(dirs []string) (all []string, err error) {
	for _, dir := range dirs {
		names, err := compare.Partitions(vfs.OS, dir)
		if err != nil {
			return nil, err
		}
		all = append(all, names...)
		logs, err := filepath.Glob(filepath.Join(dir, "*.log"))
		if err != nil {
			return nil, err
		}
		if len(logs) > 0 {
			all = append(all, "")
		}
	}
	if len(all) == 0 {
		return nil, cli.Usage("%v contain no partition; pass data directories, or directories of one partition", dirs)
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

// compareCopies compares the replicas of the named partition in dirs. It works on temporary copies, because opening a
// log that was not closed truncates it to its last complete entry.
func compareCopies(name string, dirs []string) (c Comparison, err error) {
	temporary, err := os.MkdirTemp("", "oncelog-compare-")
	if err != nil {
		return c, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(temporary)) }()
	var replicas []compare.Replica
	for i, source := range dirs {
		dir := filepath.Join(temporary, fmt.Sprint(i))
		if _, err := os.Stat(filepath.Join(source, name)); errors.Is(err, fs.ErrNotExist) {
			continue // this broker holds no replica
		}
		if err := os.CopyFS(dir, os.DirFS(filepath.Join(source, name))); err != nil {
			return c, fmt.Errorf("copy %s: %w", filepath.Join(source, name), err)
		}
		l, err := log.Open(dir, log.Config{}, log.Options{})
		if err != nil {
			return c, fmt.Errorf("%s: %w", filepath.Join(source, name), err)
		}
		defer func() { err = errors.Join(err, l.Close()) }()
		replicas = append(replicas, compare.Replica{Name: source, Log: l})
	}
	c.Partition = name
	if name == "" {
		c.Partition = filepath.Base(dirs[0])
	}
	c.Report = compare.Replicas(replicas)
	return c, nil
}

func printComparison(a *cli.App, c Comparison) error {
	if a.Format == "json" {
		return a.PrintJSON(c)
	}
	verdict := "equal"
	switch {
	case len(c.Differences) > 0:
		verdict = "DIFFERENT"
	case !c.Settled:
		verdict = "equal as far as all reach"
	}
	fmt.Fprintf(a.Out, "%s: %s up to offset %d (%d entries, %d bytes, %d records)\n",
		c.Partition, verdict, c.Common, c.Entries, c.Bytes, c.Records)
	for _, p := range c.Positions {
		if len(c.Differences) > 0 || !c.Settled {
			fmt.Fprintf(a.Out, "  %s: offsets %d to %d, bytes kept from %d, last entry %d of term %d\n",
				p.Name, p.LogStart, p.LogEnd, p.Boundary, p.LastIndex, p.LastTerm)
		}
	}
	for _, d := range c.Differences {
		if _, err := fmt.Fprintf(a.Out, "  ! %v\n", d); err != nil {
			return err
		}
	}
	return nil
}

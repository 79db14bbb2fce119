package broker

import (
	"log/slog"
	"path/filepath"
	"slices"

	"github.com/oncelog/oncelog/log/vfs"
)

// foreignFiles names the broker that writes each of these entries of a data directory.
var foreignFiles = map[string]string{
	"meta.properties":                  "Apache Kafka",
	"__cluster_metadata-0":             "Apache Kafka",
	"__consumer_offsets-0":             "Apache Kafka",
	"recovery-point-offset-checkpoint": "Apache Kafka",
	"redpanda":                         "Redpanda",
	".redpanda_data_dir":               "Redpanda",
}

// volumeDirs are the subdirectories in which the images of other brokers keep their data, if a volume is mounted one level higher.
var volumeDirs = []string{"data", "kafka-logs", "kraft-combined-logs"}

// warnOfForeignData logs a warning if dir holds the data of another kind of broker. Its user expects the old topics, and gets none.
func warnOfForeignData(files vfs.FS, dir string, logger *slog.Logger) error {
	entries, err := files.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		name := entry.Name()
		if slices.Contains(volumeDirs, name) {
			name = filepath.Join(name, "meta.properties")
			if _, err := files.Stat(filepath.Join(dir, name)); err != nil {
				continue // absent, or not readable for this user
			}
		}
		if owner, ok := foreignFiles[filepath.Base(name)]; ok {
			logger.Warn("the data directory holds data of "+owner+", which oncelog cannot read and leaves as it is: its topics and "+
				"groups do not appear here. To copy them, run oncelog save against that broker", "log.dirs", dir, "found", name)
			break
		}
	}
	return nil
}

package serve

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"testing"
	"testing/fstest"
)

// containerWith returns the files of a container with the image's anonymous volume, the named mounts, and these files.
func containerWith(mounts, files string) fs.FS {
	table := "1 0 0:1 / / rw,relatime - overlay overlay rw\n2 1 8:1 /scripts /kafka ro,relatime - ext4 /dev/sda rw\n"
	if !strings.Contains(mounts, imageLogDirs) {
		table += "3 1 8:1 /docker/volumes/" + strings.Repeat("a", 64) + "/_data " + imageLogDirs + " rw - ext4 /dev/sda rw\n"
	}
	for _, mount := range strings.Fields(mounts) {
		table += "4 1 8:1 /docker/volumes/records/_data " + mount + " rw,relatime - ext4 /dev/sda rw\n"
	}
	root := fstest.MapFS{"proc/self/mountinfo": {Data: []byte(table)}}
	for _, file := range strings.Fields(files) {
		root[file[1:]] = &fstest.MapFile{}
	}
	return root
}

func TestAVolumeForDataIsUsedOrNamedInAWarning(t *testing.T) {
	for _, test := range []struct {
		name, mounts, files, configured string
		denied                          error
		want, warning                   string // want is log.dirs
	}{
		{name: "no volume"},
		{name: "a volume for other files", mounts: "/etc/kafka/secrets /bitnami/kafka/config"},
		{name: "Confluent", mounts: imageLogDirs},
		{name: "Confluent, and its parent", mounts: imageLogDirs + " /var/lib/kafka"},
		{name: "only its parent", mounts: "/var/lib/kafka", warning: "change /var/lib/kafka to /var/lib/kafka/data"},
		{name: "Confluent, with data elsewhere", mounts: imageLogDirs, configured: "/tmp/logs", want: "/tmp/logs",
			warning: "remove KAFKA_LOG_DIRS"},
		{name: "data elsewhere, and no volume", configured: "/tmp/logs", want: "/tmp/logs"},
		{name: "Bitnami", mounts: "/bitnami/kafka", want: bitnamiLogDirs},
		{name: "Bitnami's own file", mounts: "/bitnami", want: bitnamiLogDirs},
		{name: "Bitnami's data directory", mounts: bitnamiLogDirs, want: bitnamiLogDirs},
		{name: "Bitnami, configured", mounts: "/bitnami", configured: "/bitnami/logs/", want: "/bitnami/logs/"},
		{name: "Bitnami and Confluent", mounts: "/bitnami " + imageLogDirs, warning: "kept in the volume at /var/lib/kafka/data"},
		{name: "data of an earlier release", mounts: "/bitnami", files: imageLogDirs + "/oncelog.json",
			warning: "keeps using /var/lib/kafka/data"},
		{name: "Kafka's data", mounts: "/bitnami", files: bitnamiLogDirs + "/meta.properties", warning: "data of Apache Kafka"},
		{name: "another owner", mounts: "/bitnami", denied: fs.ErrPermission, warning: "writable for user 1000"},
		{name: "Apache", mounts: "/tmp/kraft-combined-logs", warning: "change /tmp/kraft-combined-logs to /var/lib/kafka/data"},
		{name: "Apache, configured", mounts: "/tmp/kafka-logs", configured: "/tmp/kafka-logs", want: "/tmp/kafka-logs"},
	} {
		t.Run(test.name, func(t *testing.T) {
			properties := map[string]string{"log.dirs": test.configured}
			warnings := useVolumes(properties, containerWith(test.mounts, test.files), func(string) error { return test.denied })
			if got := properties["log.dirs"]; got != test.want {
				t.Errorf("log.dirs=%s, want %s", got, test.want)
			}
			if got := strings.Join(warnings, "\n"); len(warnings) != min(len(test.warning), 1) || !strings.Contains(got, test.warning) {
				t.Errorf("the warnings are %q, want %q", got, test.warning)
			}
		})
	}
}

func TestOnlyADeniedDataDirectoryGetsAdviceOnVolumes(t *testing.T) {
	for file, want := range map[string]bool{"/data": true, "/data/kafka/.lock": true, "/etc/kafka/secrets/key": false} {
		denied := fmt.Errorf("start: %w", &fs.PathError{Op: "open", Path: file, Err: fs.ErrPermission})
		if err := withVolumeAdvice(denied, "/data/kafka"); !errors.Is(err, denied) || strings.Contains(err.Error(), "new volume") != want {
			t.Errorf("%s: %v", file, err)
		}
	}
}

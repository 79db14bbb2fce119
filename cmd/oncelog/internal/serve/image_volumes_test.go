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
	for mount := range strings.FieldsSeq(mounts) {
		table += "4 1 8:1 /docker/volumes/records/_data " + mount + " rw,relatime - ext4 /dev/sda rw\n"
	}
	root := fstest.MapFS{"proc/self/mountinfo": {Data: []byte(table)}}
	for file := range strings.FieldsSeq(files) {
		root[file[1:]] = &fstest.MapFile{}
	}
	return root
}

func TestAVolumeForDataIsUsedOrNamed(t *testing.T) {
	const apache = "/tmp/kraft-combined-logs"
	for _, test := range []struct {
		name, mounts, files, configured string
		denied                          error
		want, warning, refusal          string // want is log.dirs
	}{
		{name: "no volume"},
		{name: "a volume for other files", mounts: "/etc/kafka/secrets /bitnami/kafka/config /tmp"},
		{name: "Confluent", mounts: imageLogDirs},
		{name: "Confluent, and its parent", mounts: imageLogDirs + " /var/lib/kafka"},
		{name: "only its parent", mounts: "/var/lib/kafka", want: "/var/lib/kafka/oncelog"},
		{name: "only its parent, configured", mounts: "/var/lib/kafka", configured: imageLogDirs,
			refusal: "change /var/lib/kafka to /var/lib/kafka/data"},
		{name: "Confluent, with no data yet elsewhere", mounts: imageLogDirs, configured: "/tmp/logs", refusal: "remove KAFKA_LOG_DIRS"},
		{name: "Confluent, with data elsewhere", mounts: imageLogDirs, configured: "/tmp/logs", files: "/tmp/logs/oncelog.json",
			want: "/tmp/logs", warning: "remove KAFKA_LOG_DIRS"},
		{name: "Confluent, with data in a relative directory", mounts: imageLogDirs, configured: "logs",
			files: "/home/appuser/logs/oncelog.json", want: "logs", warning: "remove KAFKA_LOG_DIRS"},
		{name: "Confluent, and a volume elsewhere", mounts: imageLogDirs + " /data", configured: "/data", want: "/data",
			warning: "kept in the volume at /data"},
		{name: "data elsewhere, and no volume", configured: "/tmp/logs", want: "/tmp/logs"},
		{name: "Bitnami", mounts: "/bitnami/kafka", want: bitnamiLogDirs},
		{name: "Bitnami's own file", mounts: "/bitnami", want: bitnamiLogDirs},
		{name: "Bitnami's data directory", mounts: bitnamiLogDirs, want: bitnamiLogDirs},
		{name: "Bitnami, configured", mounts: "/bitnami", configured: "/bitnami/logs/", want: "/bitnami/logs/"},
		{name: "Bitnami and Confluent", mounts: "/bitnami " + imageLogDirs, warning: "kept in the volume at /var/lib/kafka/data"},
		{name: "data beside the volume", mounts: "/bitnami", files: imageLogDirs + "/oncelog.json",
			warning: "keeps using /var/lib/kafka/data"},
		{name: "Kafka's data", mounts: "/bitnami", files: bitnamiLogDirs + "/meta.properties", refusal: "data of Apache Kafka"},
		{name: "another owner", mounts: "/bitnami", denied: fs.ErrPermission, refusal: "writable for user 1000"},
		{name: "Apache", mounts: apache, want: apache},
		{name: "Apache, configured", mounts: "/tmp/kafka-logs", configured: "/tmp/kafka-logs", want: "/tmp/kafka-logs"},
		{name: "two volumes, with data in the second", mounts: "/bitnami " + apache, files: apache + "/oncelog.json", want: apache,
			warning: "kept in the volume at " + apache},
		{name: "two volumes, with Kafka's data in the first", mounts: "/bitnami " + apache, files: bitnamiLogDirs + "/meta.properties",
			want: apache, warning: "kept in the volume at " + apache},
	} {
		t.Run(test.name, func(t *testing.T) {
			properties := map[string]string{"log.dirs": test.configured}
			warnings, err := useVolumes(properties, containerWith(test.mounts, test.files), func(string) error { return test.denied })
			if err != nil || test.refusal != "" {
				if test.refusal == "" || !strings.Contains(fmt.Sprint(err), test.refusal) {
					t.Errorf("the error is %v, want %q", err, test.refusal)
				}
				return
			}
			if got := properties["log.dirs"]; got != test.want {
				t.Errorf("log.dirs=%s, want %s", got, test.want)
			}
			if got := strings.Join(warnings, "\n"); len(warnings) != min(len(test.warning), 1) || !strings.Contains(got, test.warning) {
				t.Errorf("the warnings are %q, want %q", got, test.warning)
			}
		})
	}
}

func TestEachVolumeForDataGetsTheDataOfANewBroker(t *testing.T) {
	for _, d := range dataMounts {
		properties, root := map[string]string{}, containerWith(d.mount, "")
		warnings, err := useVolumes(properties, root, func(string) error { return nil })
		imageDefaults(properties, "")
		if got := volumesIn(root).holding(properties["log.dirs"]); got != d.mount || len(warnings) > 0 || err != nil {
			t.Errorf("%s: the data is in the volume %q; %q, %v", d.mount, got, warnings, err)
		}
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

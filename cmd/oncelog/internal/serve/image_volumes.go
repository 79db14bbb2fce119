package serve

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/internal/lazy"
)

// bitnamiLogDirs is where Bitnami's image keeps Kafka's data. Compose files mount it, or one of its parents.
const bitnamiLogDirs = "/bitnami/kafka/data"

// dataMounts lists the mount points at which Compose files for Kafka's images keep the data.
var dataMounts = []string{
	imageLogDirs, "/var/lib/kafka", // Confluent
	bitnamiLogDirs, "/bitnami/kafka", "/bitnami",
	"/tmp/kraft-combined-logs", "/tmp/kafka-logs", // Apache, without and with variables
	"/kafka", "/kafka/data", // wurstmeister and Debezium
}

// anonymousVolume matches the source of a volume without a name, which the next container does not get after compose down.
var anonymousVolume = lazy.Regexp(`/[0-9a-f]{64}(/_data)?$`)

// volumes are the mount points of the writable volumes and directories that the user has mounted in a container.
type volumes []string

// volumesIn reads the volumes from Linux's /proc under root.
func volumesIn(root fs.FS) (all volumes) {
	for _, f := range table(root, "proc/self/mountinfo") { // id, parent, device, source, mount point, options
		if len(f) > 5 && f[4] != "/" && strings.HasPrefix(f[5], "rw") && !anonymousVolume().MatchString(f[3]) {
			all = append(all, f[4])
		}
	}
	return all
}

// holding returns the volume that stores dir, or "" if there is none.
func (v volumes) holding(dir string) (deepest string) {
	for _, mount := range v {
		covered := isBelow(dir, imageLogDirs) && !isBelow(mount, imageLogDirs) // the image has a volume of its own there
		if isBelow(dir, mount) && !covered && len(mount) > len(deepest) {
			deepest = mount
		}
	}
	return deepest
}

// isBelow reports whether dir is parent, or is inside it.
func isBelow(dir, parent string) bool { return strings.HasPrefix(path.Clean(dir)+"/", parent+"/") }

// useVolumes sets log.dirs in properties to Bitnami's directory, if it is not set and the only volume for data is there. It
// returns a warning for each volume for Kafka's data that stays unused. root is the container's file system, and
// checkWritable returns an error unless the broker can store data in a directory.
func useVolumes(properties map[string]string, root fs.FS, checkWritable func(dir string) error) (warnings []string) {
	mounted := volumesIn(root)
	dirs := auth.SplitList(cmp.Or(properties["log.dirs"], properties["log.dir"]))
	if volume := mounted.holding(bitnamiLogDirs); len(dirs) == 0 && volume != "" && mounted.holding(imageLogDirs) == "" {
		if obstacle := bitnamiObstacle(root, checkWritable); obstacle != "" {
			return []string{"the volume at " + volume + " is not used, so the records are lost when the container is removed: " + obstacle}
		}
		properties["log.dirs"], dirs = bitnamiLogDirs, []string{bitnamiLogDirs}
	}
	if len(dirs) == 0 {
		dirs = []string{imageLogDirs}
	}
	for _, mount := range dataMounts {
		used := slices.ContainsFunc(dirs, func(dir string) bool { return isBelow(dir, mount) && mounted.holding(dir) != "" })
		if used || !slices.Contains(mounted, mount) {
			continue
		}
		warnings = append(warnings, fmt.Sprintf("the volume at %s is not used: the broker stores its data in %s. %s",
			mount, strings.Join(dirs, ","), mounted.adviceFor(mount, dirs[0])))
	}
	return warnings
}

// adviceFor returns what to do about the unused volume at mount, if the broker stores its data in dir.
func (v volumes) adviceFor(mount, dir string) string {
	const keep, remove = "To keep the records in this volume, ", "remove KAFKA_LOG_DIRS (log.dirs)"
	change := fmt.Sprintf("change %s to %s in the line that mounts it", mount, imageLogDirs)
	switch other := v.holding(dir); {
	case other != "":
		return "The records are kept in the volume at " + other
	case isBelow(dir, imageLogDirs):
		return keep + change
	case mount == imageLogDirs:
		return keep + remove
	}
	return keep + remove + ", and " + change
}

// bitnamiObstacle returns why the broker cannot use Bitnami's directory and what to do, or "" if it can.
func bitnamiObstacle(root fs.FS, checkWritable func(dir string) error) string {
	has := func(dir, name string) bool {
		_, err := fs.Stat(root, path.Join(dir, name)[1:])
		return err == nil
	}
	const ownFile = "oncelog.json"
	if has(imageLogDirs, ownFile) { // data that was stored beside the volume
		return fmt.Sprintf("the broker keeps using %s, which has data from an earlier start. To move the data, stop the container, "+
			"copy the files of that directory to %s, and set KAFKA_LOG_DIRS=%[2]s", imageLogDirs, bitnamiLogDirs)
	}
	if has(bitnamiLogDirs, "meta.properties") && !has(bitnamiLogDirs, ownFile) {
		return "it holds data of Apache Kafka, which oncelog cannot read and leaves as it is. Name a new volume in the line that mounts it. " +
			"To copy the topics, run oncelog save against that broker"
	}
	if err := checkWritable(bitnamiLogDirs); err != nil {
		return fmt.Sprintf("%v. %s", err, ownerAdvice)
	}
	return ""
}

// ownerAdvice is for a data directory that the user of the image cannot write.
const ownerAdvice = "Name a new volume in the line that mounts it, or make its files writable for user 1000 or group 0"

// checkWritable creates dir if necessary, and returns an error unless this process can create files in it.
func checkWritable(dir string) error {
	if err := os.MkdirAll(dir, 0o775); err != nil {
		return err
	}
	probe, err := os.CreateTemp(dir, ".probe")
	if err != nil {
		return err
	}
	return errors.Join(probe.Close(), os.Remove(probe.Name()))
}

// withVolumeAdvice adds what to do to the error of a broker in the image that may not use its data directory dirs. It returns
// any other error, and nil, unchanged.
func withVolumeAdvice(err error, dirs string) error {
	denied, ok := errors.AsType[*fs.PathError](err)
	if !ok || !errors.Is(denied, fs.ErrPermission) || !isBelow(denied.Path, dirs) && !isBelow(dirs, denied.Path) {
		return err
	}
	return fmt.Errorf("%w. Keep the data in a new volume at %s and remove KAFKA_LOG_DIRS (log.dirs), "+
		"or make %s writable for user 1000 or group 0", err, imageLogDirs, dirs)
}

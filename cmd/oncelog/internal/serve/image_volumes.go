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

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/internal/lazy"
)

// bitnamiLogDirs is where Bitnami's image keeps Kafka's data. Compose files mount it, or one of its parents.
const bitnamiLogDirs = "/bitnami/kafka/data"

// imageHome is the working directory of the image.
const imageHome = "/home/appuser"

// A dataMount is a mount point at which Compose files for Kafka's images keep the data, with the
// directory in it that the broker uses by default.
type dataMount struct{ mount, dir string }

// dataMounts lists such mount points, the preferred one first.
var dataMounts = []dataMount{
	{imageLogDirs, imageLogDirs}, // Confluent
	{bitnamiLogDirs, bitnamiLogDirs}, {"/bitnami/kafka", bitnamiLogDirs}, {"/bitnami", bitnamiLogDirs},
	{"/tmp/kraft-combined-logs", "/tmp/kraft-combined-logs"},  // Apache, without variables
	{"/tmp/kafka-logs", "/tmp/kafka-logs"},                    // Apache, with variables
	{"/kafka/data", "/kafka/data"}, {"/kafka", "/kafka/data"}, // Debezium and wurstmeister
	{"/var/lib/kafka", "/var/lib/kafka/oncelog"}, // the image's own volume hides data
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

// useVolumes sets log.dirs in properties to a volume for Kafka's data, unless it is set or the
// image's directory has data. It returns a warning for each such volume that stays unused, and an
// error if the broker has no data yet and would store it in no volume. root is the container's file
// system, and checkWritable returns an error unless the broker can store data in a directory.
func useVolumes(properties map[string]string, root fs.FS, checkWritable func(dir string) error) (warnings []string, err error) {
	mounted := volumesIn(root)
	offered := slices.DeleteFunc(slices.Clone(dataMounts), func(d dataMount) bool { return !slices.Contains(mounted, d.mount) })
	if len(offered) == 0 {
		return nil, nil
	}
	configured := auth.SplitList(cmp.Or(properties["log.dirs"], properties["log.dir"]))
	dir := imageLogDirs
	switch {
	case len(configured) > 0:
		if dir = configured[0]; !path.IsAbs(dir) { // the broker uses only the first
			dir = path.Join(imageHome, dir)
		}
	case offered[0].dir == imageLogDirs:
	case hasFile(root, imageLogDirs, ownFile):
		return []string{fmt.Sprintf("the volume at %s is not used, so the records are lost when the container is removed: "+
			"the broker keeps using %s, which has data from an earlier start. To move the data, stop the container, copy the files "+
			"of that directory to %s, and set KAFKA_LOG_DIRS=%[3]s", offered[0].mount, imageLogDirs, offered[0].dir)}, nil
	default:
		if dir, err = chooseVolume(offered, root, checkWritable); err != nil {
			return nil, err
		}
		properties["log.dirs"] = dir
	}
	isKept := mounted.holding(dir) != ""
	for _, d := range offered {
		if isKept && isBelow(dir, d.mount) {
			continue
		}
		advice := mounted.adviceFor(d.mount, dir)
		if !isKept && !hasFile(root, dir, ownFile) {
			return nil, cli.Usage("the broker would store its data in %s, which is lost when the container is removed, "+
				"and not in the volume at %s. %s", dir, d.mount, advice)
		}
		warnings = append(warnings, fmt.Sprintf("the volume at %s is not used: the broker stores its data in %s. %s", d.mount, dir, advice))
	}
	return warnings, nil
}

// chooseVolume returns the directory of the first volume that has the broker's data, or else of the
// first one that it can use.
func chooseVolume(offered []dataMount, root fs.FS, checkWritable func(dir string) error) (string, error) {
	if at := slices.IndexFunc(offered, func(d dataMount) bool { return hasFile(root, d.dir, ownFile) }); at >= 0 {
		return offered[at].dir, nil
	}
	var obstacles []error
	for _, d := range offered {
		obstacle := checkVolume(d.dir, root, checkWritable)
		if obstacle == nil {
			return d.dir, nil
		}
		obstacles = append(obstacles, cli.Usage("the broker cannot store its data in the volume at %s: %v", d.mount, obstacle))
	}
	return "", errors.Join(obstacles...)
}

// adviceFor returns what to do about the unused volume at mount, if the broker stores its data in dir.
func (v volumes) adviceFor(mount, dir string) string {
	const keep = "To keep the records in this volume, "
	if other := v.holding(dir); other != "" {
		return "The records are kept in the volume at " + other
	}
	if isBelow(dir, imageLogDirs) {
		return keep + fmt.Sprintf("change %s to %s in the line that mounts it", mount, imageLogDirs)
	}
	return keep + "remove KAFKA_LOG_DIRS (log.dirs)"
}

// ownFile is in each data directory of oncelog.
const ownFile = "oncelog.json"

// hasFile reports whether the absolute directory dir of the file system root contains name.
func hasFile(root fs.FS, dir, name string) bool {
	_, err := fs.Stat(root, path.Join(dir, name)[1:])
	return err == nil
}

// checkVolume returns an error that says what to do, unless the broker can begin to store data in dir.
func checkVolume(dir string, root fs.FS, checkWritable func(dir string) error) error {
	if hasFile(root, dir, "meta.properties") {
		return errors.New("it holds data of Apache Kafka, which oncelog cannot read and leaves as it is. " +
			"Name a new volume in the line that mounts it. To copy the topics, run oncelog save against that broker")
	}
	if err := checkWritable(dir); err != nil {
		return fmt.Errorf("%w. %s", err, ownerAdvice)
	}
	return nil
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

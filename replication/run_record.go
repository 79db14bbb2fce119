package replication

import (
	"encoding/binary"
	"hash/crc32"
)

// A runRecord in the header of the slot file describes one run of a node. The next run uses it to detect an unclean
// shutdown, after which written but unsynced data may be lost.
type runRecord struct {
	state  byte
	synced bool   // everything was synced before it was acknowledged (fsync=always)
	boot   string // vfs.FS.Boot, at most maxBoot bytes of it
}

// The states of a run.
const (
	running byte = 1
	stopped byte = 2 // a clean shutdown; all written data is on disk
)

// Layout of the record in the header: 1 byte each for state, synced and the length of the boot id, then the boot id,
// and a checksum at the end.
const (
	runRecordStart = 16
	maxBoot        = 64
	runRecordEnd   = runRecordStart + 4 + maxBoot + 4
)

func (l runRecord) encode(header []byte) {
	c := header[runRecordStart:runRecordEnd]
	clear(c)
	c[0] = l.state
	if l.synced {
		c[1] = 1
	}
	c[2] = byte(copy(c[4:4+maxBoot], l.boot))
	binary.BigEndian.PutUint32(c[len(c)-4:], crc32.Checksum(c[:len(c)-4], castagnoli))
}

// decodeRunRecord parses from the slot file's header the record of how the node's previous process ran and ended. ok is
// false if it is damaged.
func decodeRunRecord(header []byte) (l runRecord, ok bool) {
	c := header[runRecordStart:runRecordEnd]
	if crc32.Checksum(c[:len(c)-4], castagnoli) != binary.BigEndian.Uint32(c[len(c)-4:]) || int(c[2]) > maxBoot {
		return l, false
	}
	return runRecord{state: c[0], synced: c[1] != 0, boot: string(c[4 : 4+c[2]])}, true
}

// wasKilled reports whether the node's process that l describes ended without a clean shutdown while the system may
// have kept running, that is, the current boot id boot is the same or unknown. If one of its syncs had failed, the page
// cache may hold data that is not on disk.
func (l runRecord) wasKilled(boot string) bool {
	return l.state != stopped && (boot == "" || l.boot == boot)
}

// mayHaveLostWrites reports whether acknowledged writes of the node's process that l describes may be lost: it did not
// sync every write, it had no clean shutdown, and the current boot id boot is different or unknown.
func (l runRecord) mayHaveLostWrites(boot string) bool {
	return l.state != stopped && !l.synced && (boot == "" || l.boot != boot)
}

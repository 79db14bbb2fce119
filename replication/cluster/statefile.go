//go:build !js

package cluster

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"hash/fnv"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"time"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
)

// stateVersion is the newest format of the state file that this release supports.
const stateVersion = 1

var errNewerState = errors.New("metadata state file is of a newer version")

// headBucket holds one entry, headKey: the head.
var headBucket, headKey = "head", []byte("head")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// A head holds the state file's version and digest, and the small parts of the image.
type head struct {
	Version        int              `json:"v"`
	Offset         int64            `json:"offset"`
	Digest         uint64           `json:"digest"` // sum of the hashes of all other entries
	ClusterID      string           `json:"clusterId"`
	NextProducerID int64            `json:"nextProducerId"`
	Ahead          int64            `json:"ahead,omitempty"`
	Features       map[string]int16 `json:"features"`
	FoundedShare   int16            `json:"foundedShareVersion,omitempty"`
	ACLsSince      int64            `json:"aclsSince,omitempty"`
	QuotasSince    int64            `json:"quotasSince,omitempty"`
}

// A stateFile keeps the newest image in bbolt, so that a start replays only the
// tail of the log.
//
// It is only a cache of the log. So it is written periodically, not for each command, and a damaged file is discarded
// and rebuilt. A checksum of the whole file is stored beside it and verified before bbolt opens the file, because bbolt
// derives pointers from the contents, and a wrong one crashes the process.
type stateFile struct {
	path     string
	mapFlags int // see Config
	db       *bolt.DB
}

// openState opens or creates the state file at path, which caches the metadata between starts, and returns the image
// that it holds. A damaged file is replaced by an empty one, and why then describes the damage. mapFlags are passed to
// mmap.
//
// Errors: errNewerState; errNoState if no such file can be used, as on file systems without mmap; bbolt's ErrTimeout
// while another process has the file open.
func openState(path string, mapFlags int) (s *stateFile, img *Image, why error, err error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, nil, nil, err
	}
	s = &stateFile{path: path, mapFlags: mapFlags}
	img, why = s.load()
	if why == nil {
		return s, img, nil, nil
	}
	if errors.Is(why, errNewerState) || errors.Is(why, bolterrors.ErrTimeout) {
		return nil, nil, nil, fmt.Errorf("%s: %w", path, why)
	}
	return s, newImage(), why, s.reset()
}

// reset replaces the state file with an empty one, and opens it.
//
// Errors: errNoState, after which there is no file.
func (s *stateFile) reset() error {
	err := errors.Join(s.close(), s.remove())
	if err == nil {
		err = s.open()
	}
	if err == nil {
		err = s.seal()
	}
	if err != nil {
		return fmt.Errorf("%s: %w: %w", s.path, errNoState, errors.Join(err, s.close(), s.remove()))
	}
	return nil
}

func (s *stateFile) remove() error {
	if err := os.Remove(s.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// sealSuffix is appended to the state file's name to form the name of its checksum file.
const sealSuffix = ".crc"

// seal writes the checksum of the state file to a file beside it. Neither is synced, and they are not written
// atomically. If one of the two is older, or a power failure left pages of different ages, the state file is rebuilt.
func (s *stateFile) seal() error {
	sum, err := checksumOf(s.path)
	if err != nil {
		return err
	}
	return os.WriteFile(s.path+sealSuffix, sum, 0o600)
}

// checkSeal verifies the state file at path against its checksum file, and returns errTornState if they differ. A
// missing state file is not an error.
func checkSeal(path string) error {
	sum, err := checksumOf(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	sealed, err := os.ReadFile(path + sealSuffix)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if !bytes.Equal(sum, sealed) {
		return fmt.Errorf("checksum %q instead of %q: %w", sum, sealed, errTornState)
	}
	return nil
}

// checksumOf returns the CRC-32C of a file as eight hexadecimal digits.
func checksumOf(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	sum := crc32.New(castagnoli)
	_, err = io.Copy(sum, f)
	return fmt.Appendf(nil, "%08x", sum.Sum32()), errors.Join(err, f.Close())
}

func (s *stateFile) close() error {
	if s.db == nil {
		return nil
	}
	db := s.db
	s.db = nil
	return db.Close()
}

// open opens the bbolt database, creating it if necessary. A panic or memory fault caused by a damaged file is returned
// as an error.
func (s *stateFile) open() (err error) {
	defer guardDamage(&err)()
	s.db, err = bolt.Open(s.path, 0o600, &bolt.Options{Timeout: time.Second, NoSync: true, NoGrowSync: true, MmapFlags: s.mapFlags})
	return err
}

// guardDamage makes memory faults panic, and returns a function for the caller to defer. That function restores the
// setting, and converts a panic into an errTornState in *err.
func guardDamage(err *error) func() {
	before := debug.SetPanicOnFault(true)
	return func() {
		debug.SetPanicOnFault(before)
		if p := recover(); p != nil {
			*err = fmt.Errorf("%v: %w", p, errTornState)
		}
	}
}

// load verifies the state file's checksum, opens the file and returns the image that it holds.
func (s *stateFile) load() (img *Image, err error) {
	if err := checkSeal(s.path); err != nil {
		return nil, err
	}
	if err := s.open(); err != nil {
		return nil, err
	}
	if img, err = readState(s.db); err != nil {
		return nil, errors.Join(err, s.close())
	}
	return img, nil
}

func readState(db *bolt.DB) (img *Image, err error) {
	defer guardDamage(&err)()
	img = newImage()
	err = db.View(func(tx *bolt.Tx) error {
		bucket := tx.Bucket([]byte(headBucket))
		if bucket == nil {
			return nil // new file
		}
		h, err := decodeHead(bucket.Get(headKey))
		if err != nil {
			return err
		}
		var digest uint64
		for _, name := range []string{brokerParts, leftParts, topicParts, deadParts, configParts, quotaParts, userParts, aclParts} {
			sum, err := readParts(tx, name, img)
			if err != nil {
				return err
			}
			digest += sum
		}
		if digest != h.Digest {
			return fmt.Errorf("digest %x instead of %x: %w", digest, h.Digest, errTornState)
		}
		img.Offset = h.Offset
		img.ClusterID = h.ClusterID
		img.nextProducerID = h.NextProducerID
		img.ahead = h.Ahead
		img.foundedShare = h.FoundedShare
		img.aclsSince, img.quotasSince = h.ACLsSince, h.QuotasSince
		for name, level := range h.Features {
			img.finalize(name, level)
		}
		return nil
	})
	return img, err
}

// readParts decodes all entries of the named bucket into img, and returns the sum of their hashes.
func readParts(tx *bolt.Tx, name string, img *Image) (digest uint64, err error) {
	bucket := tx.Bucket([]byte(name))
	if bucket == nil {
		return 0, nil
	}
	err = bucket.ForEach(func(key, value []byte) error {
		p := part{name, string(key)}
		digest += p.hash(value)
		if err := img.decodePart(p, value); err != nil {
			return fmt.Errorf("%s %q: %w: %w", p.bucket, p.key, err, errTornState)
		}
		return nil
	})
	return digest, err
}

// save writes the entries of the metadata image img that dirty names, and the header with the offset and digest, in one
// bbolt transaction. It then updates the checksum file.
func (s *stateFile) save(img *Image, dirty map[part]struct{}) (err error) {
	if s.db == nil {
		return fmt.Errorf("%s is not open: %w", s.path, errTornState)
	}
	defer guardDamage(&err)()
	err = s.db.Update(func(tx *bolt.Tx) error {
		bucket, err := tx.CreateBucketIfNotExists([]byte(headBucket))
		if err != nil {
			return err
		}
		var digest uint64
		if old := bucket.Get(headKey); old != nil {
			h, err := decodeHead(old)
			if err != nil {
				return err
			}
			digest = h.Digest
		}
		for p := range dirty {
			change, err := putPart(tx, p, img.encodePart(p))
			if err != nil {
				return err
			}
			digest += change
		}
		return bucket.Put(headKey, encodeHead(head{
			Version:        stateVersion,
			Offset:         img.Offset,
			Digest:         digest,
			ClusterID:      img.ClusterID,
			NextProducerID: img.nextProducerID,
			Ahead:          img.ahead,
			Features:       img.features,
			FoundedShare:   img.foundedShare,
			ACLsSince:      img.aclsSince,
			QuotasSince:    img.quotasSince,
		}))
	})
	if err != nil {
		return err
	}
	return s.seal()
}

// putPart stores value under the bucket and key that p names, or deletes that entry if value is nil. It returns the
// amount to add to the file's digest, the sum of all entries' hashes.
func putPart(tx *bolt.Tx, p part, value []byte) (change uint64, err error) {
	bucket, err := tx.CreateBucketIfNotExists([]byte(p.bucket))
	if err != nil {
		return 0, err
	}
	if old := bucket.Get([]byte(p.key)); old != nil {
		change -= p.hash(old)
	}
	if value == nil {
		return change, bucket.Delete([]byte(p.key))
	}
	return change + p.hash(value), bucket.Put([]byte(p.key), value)
}

func (p part) hash(value []byte) uint64 {
	h := fnv.New64a()
	for _, b := range [][]byte{[]byte(p.bucket), {0}, []byte(p.key), {0}, value} {
		h.Write(b) // never fails (hash.Hash)
	}
	return h.Sum64()
}

// encodeHead returns h, the header of the metadata's state file, as JSON, preceded by its CRC-32C.
func encodeHead(h head) []byte {
	body := mustJSON(h)
	return append(binary.BigEndian.AppendUint32(nil, crc32.Checksum(body, castagnoli)), body...)
}

func decodeHead(b []byte) (h head, err error) {
	if len(b) < 4 || crc32.Checksum(b[4:], castagnoli) != binary.BigEndian.Uint32(b) {
		return h, fmt.Errorf("head of %d bytes: %w", len(b), errTornState)
	}
	if err := json.Unmarshal(b[4:], &h); err != nil {
		return h, fmt.Errorf("head: %w: %w", err, errTornState)
	}
	if h.Version > stateVersion {
		return h, fmt.Errorf("version %d, this program knows %d: %w", h.Version, stateVersion, errNewerState)
	}
	return h, nil
}

package fleet

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"

	"golem/internal/pattern"
	"golem/internal/phrases"
)

// programPrefix, followed by a hash that identifies the binary, is the file name of golem on a remote host.
const programPrefix = "golem-"

// IsUploadedBinary reports whether path names a golem binary that --on has uploaded.
func IsUploadedBinary(path string) bool {
	hash, ok := strings.CutPrefix(filepath.Base(path), programPrefix)
	return ok && len(hash) == hex.EncodedLen(sha256.Size)
}

// A golemBinary is golem's binary for one CPU architecture.
type golemBinary struct {
	name    string
	size    int64
	gzipped func() ([]byte, error) // computed when the first host needs an upload
}

// A binaryCache finds golem's binary for each architecture, and hashes each binary once.
type binaryCache struct {
	version string
	isLocal bool // the hosts are containers on this machine, where compression would only take time
	byPath  sync.Map
}

// goArch maps the output of uname -m to a GOARCH, for the supported architectures.
var goArch = map[string]string{
	"x86_64": "amd64", "amd64": "amd64",
	"aarch64": "arm64", "arm64": "arm64",
	"i386": "386", "i586": "386", "i686": "386",
	"armv6l": "arm", "armv7l": "arm", "armv8l": "arm",
	"loongarch64": "loong64", "riscv64": "riscv64", "ppc64le": "ppc64le", "s390x": "s390x",
}

// forSystem returns the binary for a host, given its output of uname -s -m.
func (p *binaryCache) forSystem(system string) (*golemBinary, error) {
	kernel, machine, _ := strings.Cut(system, " ")
	if kernel != "Linux" || goArch[machine] == "" {
		return nil, fmt.Errorf("it is %.60s, and golem has no build for that", system)
	}
	path, err := p.find(goArch[machine])
	if err != nil {
		return nil, err
	}
	level := gzip.BestSpeed
	if p.isLocal {
		level = gzip.NoCompression
	}
	read, _ := p.byPath.LoadOrStore(path, sync.OnceValues(func() (*golemBinary, error) { return readProgram(path, level) }))
	return read.(func() (*golemBinary, error))()
}

// find returns the path of the Linux binary for arch: the running executable, or one that was installed with it.
func (p *binaryCache) find(arch string) (string, error) {
	if runtime.GOOS == "linux" && runtime.GOARCH == arch {
		return "/proc/self/exe", nil
	}
	self, err := os.Executable()
	if err == nil {
		self, err = filepath.EvalSymlinks(self)
	}
	if err != nil {
		return "", fmt.Errorf("find golem itself: %w", err)
	}
	dir, name := filepath.Dir(self), "golem_linux_"+arch
	for _, path := range []string{
		filepath.Join(dir, name),
		filepath.Join(dir, "../lib/golem", name),
		filepath.Join(dir, "golem_"+p.version+"_linux_"+arch), // the file name of a release download
	} {
		if st, err := os.Stat(path); err == nil && st.Mode().IsRegular() {
			return path, nil
		}
	}
	return "", phrases.WithHint(fmt.Sprintf("it is Linux on %s, and golem has no binary for that here", arch),
		fmt.Sprintf("put %s of the same version into %s; make install and the packages do that", name, dir))
}

// buildID matches the ELF note in which the go command stores a hash of the whole binary.
var buildID = pattern.Of(`Go\x00\x00[\w/-]{83}`)

// hashProgram identifies a binary by its size and its headers with the build ID. It reads all of a binary
// that has no build ID.
func hashProgram(f io.ReadSeeker) (sum []byte, size int64, err error) {
	head, err := io.ReadAll(io.LimitReader(f, 8<<10))
	hash := sha256.New()
	if err == nil && !buildID().Match(head) {
		_, err = io.Copy(hash, f)
	}
	if err == nil {
		size, err = f.Seek(0, io.SeekEnd)
	}
	hash.Write(fmt.Append(head, size))
	return hash.Sum(nil), size, err
}

// readProgram hashes a golem binary. It keeps the file open, so the upload matches even if the file is replaced.
func readProgram(path string, level int) (*golemBinary, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("read golem's binary: %w", err)
	}
	sum, size, err := hashProgram(f)
	if err != nil {
		f.Close()
		return nil, fmt.Errorf("read golem's binary: %w", err)
	}
	return &golemBinary{name: programPrefix + hex.EncodeToString(sum), size: size, gzipped: sync.OnceValues(func() ([]byte, error) {
		defer f.Close()
		packed, err := compress(io.NewSectionReader(f, 0, size), level)
		if err != nil {
			return nil, fmt.Errorf("pack golem's binary: %w", err)
		}
		return packed, nil
	})}, nil
}

func compress(r io.Reader, level int) ([]byte, error) {
	var packed bytes.Buffer
	w, err := gzip.NewWriterLevel(&packed, level)
	if err == nil {
		_, err = io.Copy(w, r)
	}
	if err == nil {
		err = w.Close()
	}
	return packed.Bytes(), err
}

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

	"golem/reconcilers/port"
)

// programPrefix, followed by the SHA-256 of the binary, is the file name of golem on a remote host.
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

// A binaryCache finds and hashes golem's binary once per architecture.
type binaryCache struct {
	version string
	mu      sync.Mutex
	byArch  map[string]func() (*golemBinary, error)
}

// goArch converts the output of uname -m to a GOARCH. It returns "" for an unsupported architecture.
func goArch(machine string) string {
	switch machine {
	case "x86_64", "amd64":
		return "amd64"
	case "aarch64", "arm64":
		return "arm64"
	case "i386", "i586", "i686":
		return "386"
	case "armv6l", "armv7l", "armv8l":
		return "arm"
	case "loongarch64":
		return "loong64"
	case "riscv64", "ppc64le", "s390x":
		return machine
	}
	return ""
}

// forSystem returns the binary for a host, given its output of uname -s -m.
func (p *binaryCache) forSystem(system string) (*golemBinary, error) {
	kernel, machine, _ := strings.Cut(system, " ")
	if kernel != "Linux" || goArch(machine) == "" {
		return nil, fmt.Errorf("it is %.60s, and golem has no build for that", system)
	}
	return p.forArch(goArch(machine))()
}

func (p *binaryCache) forArch(arch string) func() (*golemBinary, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.byArch == nil {
		p.byArch = map[string]func() (*golemBinary, error){}
	}
	if p.byArch[arch] == nil {
		p.byArch[arch] = sync.OnceValues(func() (*golemBinary, error) {
			path, err := p.find(arch)
			if err != nil {
				return nil, err
			}
			return readProgram(path)
		})
	}
	return p.byArch[arch]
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
	return "", port.WithHint(fmt.Sprintf("it is Linux on %s, and golem has no binary for that here", arch),
		fmt.Sprintf("put %s of the same version into %s; make install and the packages do that", name, dir))
}

// readProgram hashes a golem binary. It keeps the file open, so the upload matches even if the file is replaced.
func readProgram(path string) (*golemBinary, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("read golem's binary: %w", err)
	}
	hash := sha256.New()
	size, err := io.Copy(hash, f)
	if err != nil {
		f.Close()
		return nil, fmt.Errorf("read golem's binary: %w", err)
	}
	return &golemBinary{name: programPrefix + hex.EncodeToString(hash.Sum(nil)), size: size, gzipped: sync.OnceValues(func() ([]byte, error) {
		defer f.Close()
		packed, err := compress(io.NewSectionReader(f, 0, size))
		if err != nil {
			return nil, fmt.Errorf("pack golem's binary: %w", err)
		}
		return packed, nil
	})}, nil
}

func compress(r io.Reader) ([]byte, error) {
	var packed bytes.Buffer
	w, err := gzip.NewWriterLevel(&packed, gzip.BestSpeed)
	if err == nil {
		_, err = io.Copy(w, r)
	}
	if err == nil {
		err = w.Close()
	}
	return packed.Bytes(), err
}

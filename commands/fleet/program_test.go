package fleet

import (
	"io"
	"os"
	"strings"
	"testing"
)

// A countingFile counts the bytes that are read.
type countingFile struct {
	io.ReadSeeker
	bytes int
}

func (f *countingFile) Read(p []byte) (int, error) {
	n, err := f.ReadSeeker.Read(p)
	f.bytes += n
	return n, err
}

func TestOnlyTheHeadOfAGoBinaryIsHashed(t *testing.T) {
	self, err := os.Open("/proc/self/exe")
	if err != nil {
		t.Fatal(err)
	}
	defer self.Close()
	f := &countingFile{ReadSeeker: self}
	if _, size, err := hashProgram(f); err != nil || f.bytes > 8<<10 || size < 1<<20 {
		t.Errorf("read %d of %d bytes: %v", f.bytes, size, err)
	}
}

func TestDifferentBinariesHaveDifferentHashes(t *testing.T) {
	const note = "Go\x00\x00"
	code, seen := strings.Repeat("\x90", 1<<16), map[string]string{}
	for name, binary := range map[string]string{
		"a build":                note + strings.Repeat("a", 83) + code,
		"another build":          note + strings.Repeat("a", 82) + "b" + code,
		"another size":           note + strings.Repeat("a", 83) + code + "1",
		"no ID":                  code + "1",
		"no ID, other code":      code + "2",
		"a fixed ID":             note + "redacted" + code + "1",
		"a fixed ID, other code": note + "redacted" + code + "2",
	} {
		sum, size, err := hashProgram(strings.NewReader(binary))
		if err != nil || size != int64(len(binary)) || seen[string(sum)] != "" {
			t.Errorf("%s: size %d, the same hash as %q, error %v", name, size, seen[string(sum)], err)
		}
		seen[string(sum)] = name
	}
}

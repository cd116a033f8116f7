package dpkg

import (
	"archive/tar"
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"strconv"
	"strings"

	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"

	"golem/reconcilers/host/replace"
)

// A Deb holds the control files of a .deb file.
type Deb struct {
	*Package // as if it were installed
	// Control is the paragraph of control fields, and Postrm the removal script.
	Control, Postrm string
	// ShippedConffiles are the paths of the configuration files in the package file.
	ShippedConffiles []string
}

// ReadDeb parses a local .deb file. It does not call dpkg-deb, which would have to run several times for each of dozens
// of packages.
func ReadDeb(file string) (*Deb, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path.Base(file), replace.WithoutPath(err))
	}
	defer f.Close()
	files, err := readControlTar(bufio.NewReader(f))
	if err != nil {
		return nil, fmt.Errorf("read the package file %s: %w", path.Base(file), err)
	}
	d := &Deb{Package: ParsePackage(files["control"]), Control: files["control"], Postrm: files["postrm"]}
	for line := range strings.SplitSeq(files["conffiles"], "\n") {
		if at := strings.IndexByte(line, '/'); at >= 0 && !strings.HasPrefix(line, "remove-on-upgrade") {
			d.ShippedConffiles = append(d.ShippedConffiles, strings.TrimRight(line[at:], " "))
		}
	}
	return d, nil
}

// maxControl limits the uncompressed size of a package's control files, in bytes.
const maxControl = 64 << 20

// readControlTar returns the control files of a package file, by name. A package file is an ar archive of a version,
// control.tar and data.tar.
func readControlTar(r *bufio.Reader) (map[string]string, error) {
	const magic, headerSize = "!<arch>\n", 60
	head := make([]byte, headerSize)
	if _, err := io.ReadFull(r, head[:len(magic)]); err != nil || string(head[:len(magic)]) != magic {
		return nil, errors.New("it is no package file")
	}
	for {
		if _, err := io.ReadFull(r, head); err != nil {
			return nil, errors.New("it has no control files")
		}
		name := strings.TrimRight(string(head[:16]), " /")
		size, err := strconv.ParseInt(strings.TrimSpace(string(head[48:58])), 10, 64)
		if err != nil || size < 0 {
			return nil, errors.New("it is damaged")
		}
		if strings.HasPrefix(name, "control.tar") {
			return untar(bufio.NewReader(io.LimitReader(r, size)))
		}
		if _, err := io.CopyN(io.Discard, r, size+size%2); err != nil { // members begin at even offsets
			return nil, errors.New("it is cut off")
		}
	}
}

// untar returns the regular files of a tar archive, which may be compressed with gzip, zstd or xz.
func untar(packed *bufio.Reader) (map[string]string, error) {
	head, err := packed.Peek(6)
	if err != nil {
		return nil, err
	}
	var plain io.Reader = packed
	switch {
	case bytes.HasPrefix(head, []byte{0x1f, 0x8b}):
		plain, err = gzip.NewReader(packed)
	case bytes.HasPrefix(head, []byte{0x28, 0xb5, 0x2f, 0xfd}):
		var z *zstd.Decoder
		if z, err = zstd.NewReader(packed, zstd.WithDecoderConcurrency(1)); err == nil {
			defer z.Close()
			plain = z
		}
	case bytes.HasPrefix(head, []byte("\xfd7zXZ\x00")):
		plain, err = xz.NewReader(packed)
	}
	if err != nil {
		return nil, err
	}
	files := map[string]string{}
	for r := tar.NewReader(io.LimitReader(plain, maxControl)); ; {
		entry, err := r.Next()
		if errors.Is(err, io.EOF) {
			return files, nil
		}
		if err != nil {
			return nil, err
		}
		if entry.Typeflag == tar.TypeReg {
			text, err := io.ReadAll(r)
			if err != nil {
				return nil, err
			}
			files[path.Clean(entry.Name)] = string(text)
		}
	}
}

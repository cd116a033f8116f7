package dpkg

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"
)

const debHead = "!<arch>\n"

func member(name, data string) string {
	return fmt.Sprintf("%-48s%-10d`\n%s%s", name, len(data), data, strings.Repeat("\n", len(data)%2))
}

func readDebOf(t *testing.T, data string) (*Deb, error) {
	return ReadDeb(hostWith(t, map[string]string{"a.deb": data}).Root + "/a.deb")
}

func TestControlFilesAreReadInEachCompression(t *testing.T) {
	const control = "Package: a\nVersion: 2\nArchitecture: all\n"
	var plain bytes.Buffer
	archive := tar.NewWriter(&plain)
	for name, text := range map[string]string{
		"./control": control, "./postrm": "exit 0\n", "./conffiles": "/etc/a \nremove-on-upgrade /etc/old\n/etc/b\n",
	} {
		archive.WriteHeader(&tar.Header{Name: name, Size: int64(len(text))})
		archive.Write([]byte(text))
	}
	archive.Close()
	members := map[string]string{"control.tar": plain.String()}
	for name, compress := range map[string]func(io.Writer) io.WriteCloser{
		"control.tar.gz":  func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) },
		"control.tar.xz":  func(w io.Writer) io.WriteCloser { return must(xz.NewWriter(w)) },
		"control.tar.zst": func(w io.Writer) io.WriteCloser { return must(zstd.NewWriter(w)) },
	} {
		var packed bytes.Buffer
		w := compress(&packed)
		w.Write(plain.Bytes())
		w.Close()
		members[name] = packed.String()
	}
	for name, data := range members {
		d := must(readDebOf(t, debHead+member("debian-binary", "2.0\n")+member("_odd", "x")+member(name, data)))
		equal(t, name, *d, Deb{
			Package: &Package{State: InstalledState("2"), Name: "a", Arch: "all"},
			Control: control, Postrm: "exit 0\n", ShippedConffiles: []string{"/etc/a", "/etc/b"},
		})
	}
}

func TestADamagedPackageFileIsRefusedWithTheReason(t *testing.T) {
	version := member("debian-binary", "2.0\n")
	for data, want := range map[string]string{
		"<html>not found</html>":          "it is no package file",
		debHead + version:                 "it has no control files",
		debHead + version[:62]:            "it is cut off",
		debHead + strings.Repeat("x", 60): "it is damaged",
	} {
		_, err := readDebOf(t, data)
		equal(t, data, fmt.Sprint(err), "read the package file a.deb: "+want)
	}
}

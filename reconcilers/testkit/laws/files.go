package laws

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
	"pgregory.net/rapid"

	"golem/reconcilers/host"
)

// Files is a Subject.Host for kinds that need no programs. It may create /d/it and /d/dir, among unrelated files.
func Files(b *Bench) func() string {
	b.DrawFiles("", "found", "found\nx y\n", "crlf\r\n", "\xff\x00raw", "fo\nx\nfound\nfound\n",
		"\xef\xbb\xbffound\r\nx y\r\nx y", "a\n# BEGIN golem web\nfound\n# END golem web", "found\r")
	return b.PrintFiles
}

// DrawFiles creates a random file tree on the test host. The arguments are the possible contents of the file /d/it.
func (b *Bench) DrawFiles(texts ...string) {
	b.Must(os.WriteFile(b.Root+"/bystander", []byte("untouched"), 0o604))
	if rapid.Bool().Draw(b.T, "no parent") {
		return
	}
	b.Must(os.Mkdir(b.Root+"/d", 0o755))
	b.Must(os.WriteFile(b.Root+"/d/beside", []byte("{}"), 0o640))
	switch rapid.SampledFrom([]string{"none", "file", "link"}).Draw(b.T, "found") {
	case "file":
		text := rapid.SampledFrom(texts).Draw(b.T, "bytes")
		b.Must(os.WriteFile(b.Root+"/d/it", []byte(text), 0o600))
		b.Must(unix.Setxattr(b.Root+"/d/it", "user.suite", []byte("x"), 0))
		b.Must(os.Chmod(b.Root+"/d/it", os.FileMode(rapid.SampledFrom([]uint32{0o600, 0o644, 0o755}).Draw(b.T, "found mode"))))
	case "link":
		b.Must(os.Symlink("beside", b.Root+"/d/it"))
	}
	if rapid.Bool().Draw(b.T, "dir") {
		b.Must(os.Mkdir(b.Root+"/d/dir", 0o710))
	}
}

// PrintFiles returns a fingerprint of all the host's files.
func (b *Bench) PrintFiles() string {
	var out strings.Builder
	b.Must(filepath.WalkDir(b.Root, func(p string, _ fs.DirEntry, err error) error {
		b.Must(err)
		var st unix.Stat_t
		b.Must(unix.Lstat(p, &st))
		fmt.Fprintf(&out, "%s %o %d:%d", strings.TrimPrefix(p, b.Root), st.Mode, st.Uid, st.Gid)
		switch st.Mode & unix.S_IFMT {
		case unix.S_IFREG:
			data, err := os.ReadFile(p)
			b.Must(err)
			x, err := host.ReadXattrs(host.LinkXattrs{Path: p})
			fmt.Fprintf(&out, " %q %d %v", data, st.Mtim.Nano(), x)
			b.Must(err)
		case unix.S_IFLNK:
			target, err := os.Readlink(p)
			b.Must(err)
			out.WriteString(" -> " + target)
		}
		out.WriteByte('\n')
		return nil
	}))
	return out.String()
}

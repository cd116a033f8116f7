package fake

import (
	"errors"
	"os"
	"path"
	"strings"

	"golang.org/x/sys/unix"
)

const labelAttribute = "security.selinux"

// SELinux simulates an enforcing policy for a file tree. On a kernel without SELinux, a label is an attribute that only root may set.
type SELinux struct {
	Root string
	// Types has the policy's type for each path and the paths below it. Other paths have none.
	Types map[string]string
}

// Enable creates the files by which golem recognizes SELinux. It fails if this user or file system cannot set a label.
func (s SELinux) Enable() error {
	dir := s.Root + "/sys/fs/selinux"
	return errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(dir+"/enforce", []byte("1"), 0o644), s.Chcon("/", "root_t"))
}

// Chcon gives a path a type.
func (s SELinux) Chcon(at, typeName string) error {
	return unix.Lsetxattr(s.Root+at, labelAttribute, []byte("unconfined_u:object_r:"+typeName+":s0\x00"), 0)
}

// TypeOf returns a path's type, or "" if it has no label.
func (s SELinux) TypeOf(at string) string {
	label := make([]byte, 256)
	n, err := unix.Lgetxattr(s.Root+at, labelAttribute, label)
	if err != nil {
		return ""
	}
	return strings.Split(string(label[:n]), ":")[2]
}

// Run answers `matchpathcon -n -N -m CLASS PATH…`. It returns false for any other program.
func (s SELinux) Run(argv ...string) (Answer, bool) {
	if path.Base(argv[0]) != "matchpathcon" {
		return Answer{}, false
	}
	var out strings.Builder
	for _, at := range argv[5:] {
		for at != "/" && s.Types[at] == "" {
			at = path.Dir(at)
		}
		if s.Types[at] == "" {
			out.WriteString("<<none>>\n")
		} else {
			out.WriteString("system_u:object_r:" + s.Types[at] + ":s0\n")
		}
	}
	return Answer{Out: out.String()}, true
}

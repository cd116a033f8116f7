package configtest

import (
	"fmt"
	"strings"
	"syscall"

	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
)

// sudoersFault returns visudo's first complaint about an owner or mode that really makes sudo ignore a file or
// directory. visudo alone is too strict: it insists on root:root and 0440. Running sudo as the test would send mail to
// root.
func sudoersFault(root rootfs.Root, out host.Output) string {
	for line := range strings.Lines(string(out.Stderr)) {
		if containsAny(line, []string{" is owned by ", " is world writable"}) {
			return line
		}
		file, finding, _ := strings.Cut(line, ": ")
		var st syscall.Stat_t
		if !containsAny(finding, []string{"wrong owner", "bad permissions"}) || syscall.Stat(root.Path(file), &st) != nil {
			continue
		}
		othersMayWrite := st.Mode&0o002 != 0 || (st.Mode&0o020 != 0 && st.Gid != 0)
		if st.Uid != 0 || othersMayWrite {
			return fmt.Sprintf("sudo ignores %s: %s", file, finding)
		}
	}
	return ""
}

package command

import (
	"bytes"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kit/listing"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/changeset"
	"golem/state"
)

// roleOf returns a label, like "cron job", for a path where files grant privileges or run automatically. For other
// paths it returns "".
func roleOf(at string) string {
	switch {
	case changeset.IsSudoers(at):
		return "rules of sudo"
	case changeset.IsKeys(at):
		return "ssh keys"
	case changeset.IsUnit(at):
		return "unit"
	case changeset.IsCronJob(at):
		return "cron job"
	case changeset.IsStartFile(at):
		return "start file of shells"
	case changeset.Within(at, "/etc/apt/sources.list", "/etc/apt/sources.list.d"):
		return "source of apt"
	case changeset.Within(at, "/etc/apt/trusted.gpg.d", "/etc/apt/apt.conf.d", "/etc/pam.d", "/etc/ld.so.preload", "/etc/polkit-1", "/etc/rc.local"):
		return "runs or is trusted as root"
	}
	return ""
}

// rightsOf describes the privileges that a changed path grants, or why it runs automatically. It returns "" if neither
// applies. It skips a package's unit files, because the listing shows the calls that start them.
func (l *lister) rightsOf(p *changeset.Path) string {
	var all []string
	after, at := p.After, string(p.Path)
	isShipped, hasNewContent := l.authors[at] == byPackage || l.authors[at] == retouched, !p.Before.SameContent(after)
	role := roleOf(at)
	showsRole := role != "" && (!isShipped || role != "unit")
	if showsRole && after.Type != host.Dir && hasNewContent {
		all = append(all, role)
	}
	if bits := after.Mode &^ p.Before.Mode; after.Type == host.File && hasNewContent && !isShipped {
		all = append(all, setIDs(after.Mode)...) // flag a changed setuid or setgid program even if it had those bits before
	} else if after.Type == host.File {
		all = append(all, setIDs(bits)...)
	}
	if caps := after.Xattrs[changeset.CapabilityAttr]; caps != nil && !bytes.Equal(caps, p.Before.Xattrs[changeset.CapabilityAttr]) {
		all = append(all, "capabilities "+capabilityNames(caps))
	}
	for _, attr := range []string{"system.posix_acl_access", "system.posix_acl_default"} {
		if acl, err := host.ParseACL(after.Xattrs[attr]); err == nil && acl.Named() && !bytes.Equal(after.Xattrs[attr], p.Before.Xattrs[attr]) {
			all = append(all, "ACL "+acl.Text(l.names))
		}
	}
	return strings.Join(all, "; ")
}

func setIDs(mode int) []string {
	var all []string
	if mode&0o4000 != 0 {
		all = append(all, "setuid")
	}
	if mode&0o2000 != 0 {
		all = append(all, "setgid")
	}
	return all
}

// capabilities are the names of capabilities(7), by their numbers.
var capabilities = strings.Fields(`chown dac_override dac_read_search fowner fsetid kill setgid setuid setpcap linux_immutable
net_bind_service net_broadcast net_admin net_raw ipc_lock ipc_owner sys_module sys_rawio sys_chroot sys_ptrace sys_pacct sys_admin
sys_boot sys_nice sys_resource sys_time sys_tty_config mknod lease audit_write audit_control setfcap mac_override mac_admin syslog
wake_alarm block_suspend audit_read perfmon bpf checkpoint_restore`)

// capabilityNames decodes the extended attribute security.capability. After a 4-byte version, each 8 bytes hold 32
// permitted and 32 inheritable bits.
func capabilityNames(attr []byte) string {
	var all []string
	for n, name := range capabilities {
		at := 4 + n/32*8 + n%32/8
		if at+4 < len(attr) && (attr[at]|attr[at+4])&(1<<(n%8)) != 0 {
			all = append(all, "cap_"+name)
		}
	}
	return strings.Join(all, ",")
}

// owned formats a new path's mode if it is not the given default, and its owner if that is not root:root.
func owned(h *host.Host, n host.Node, usual int) string {
	text := ""
	if n.Mode != usual {
		text += fmt.Sprintf("  %04o", n.Mode)
	}
	if n.UID != 0 || n.GID != 0 {
		text += "  " + h.UserName(n.UID) + ":" + h.GroupName(n.GID)
	}
	return text
}

// metaText describes the changes to a path's type, link target, mode and owner.
func metaText(h *host.Host, p *changeset.Path) string {
	text := ""
	side := func(n host.Node) string {
		if n.Type == host.Link {
			return "link to " + host.Quoted(string(n.Target))
		}
		return string(n.Type)
	}
	if side(p.Before) != side(p.After) {
		text = fmt.Sprintf("  %s → %s", side(p.Before), side(p.After))
	}
	if p.Before.Mode != p.After.Mode && p.Before.Type != host.Link && p.After.Type != host.Link {
		text += fmt.Sprintf("  %04o → %04o", p.Before.Mode, p.After.Mode)
	}
	if p.Before.UID != p.After.UID || p.Before.GID != p.After.GID {
		text += fmt.Sprintf("  %s:%s → %s:%s", h.UserName(p.Before.UID), h.GroupName(p.Before.GID), h.UserName(p.After.UID), h.GroupName(p.After.GID))
	}
	return text
}

// diffOf returns the diff of a changed text file, or a placeholder if the content must not be shown.
func (l *lister) diffOf(p *changeset.Path) (string, error) {
	const maxShown = 64 << 10 // the size limit for showing a new file's content
	if p.After.Type != host.File || (p.Made() && p.After.Size > maxShown) {
		return "", nil
	}
	if l.isSensitive(string(p.Path)) {
		return listing.NotShown("it holds a sensitive value"), nil
	}
	before, after, err := l.sides(p)
	isProtected := l.isProtected(p)
	if err != nil && !isProtected { // without a protected file's content, only the number of its lines is missing
		return "", err
	}
	return listing.Diff(isProtected, 0, before, after), nil
}

func isBinary(data []byte) bool { return bytes.IndexByte(data, 0) >= 0 }

// withoutComments removes blank lines and prose comments from a new file's diff, if the plan would otherwise truncate
// it. Such lines make up most of a package's configuration, and would hide the command's settings.
func withoutComments(diff string) string {
	const long = 60
	if strings.Count(diff, "\n") <= long {
		return diff
	}
	var b strings.Builder
	left := 0
	for line := range strings.Lines(diff) {
		if words := strings.Fields(line[1:]); len(words) == 0 || strings.Trim(words[0], "#") == "" {
			left++
		} else {
			b.WriteString(line)
		}
	}
	if left == 0 {
		return diff
	}
	return fmt.Sprintf("%s without %d comments and blank lines (--verbose shows them):\n%s", port.ListingIndent, left, &b)
}

const skeletonDir = "/etc/skel"

// isFromSkeleton reports whether a path is a new, unmodified copy of a shell startup file in /etc/skel.
func (l *lister) isFromSkeleton(p *changeset.Path) bool {
	at := path.Join(skeletonDir, path.Base(string(p.Path)))
	if !p.Made() || !changeset.IsStartFile(string(p.Path)) || l.own[at] != nil {
		return false
	}
	text, err := read(l.h.OpenAt(at))
	return err == nil && host.FileNode(text).Hash == p.After.Hash
}

// isSmall reports whether a path is a new, non-empty file of at most 8 KiB. Backup copies by dpkg or ucf do not count.
func isSmall(p *changeset.Path) bool {
	const most = 8 << 10
	ext := path.Ext(string(p.Path))
	isCopy := strings.HasPrefix(ext, ".dpkg-") || strings.HasPrefix(ext, ".ucf-")
	hasFewBytes := p.After.Type == host.File && p.After.Size > 0 && p.After.Size <= most
	return p.Made() && hasFewBytes && !isCopy
}

// isSettings reports whether a path is in one of the host's configuration directories.
func isSettings(at string) bool { return changeset.Within(at, "/etc", "/usr/local/etc") }

// addSmallTexts adds the content of small new files to their entries. It does so for all configuration files, and for
// the first few other files that the command wrote itself.
func (l *lister) addSmallTexts() {
	others := fewAlike
	for i := range l.entries {
		e := &l.entries[i]
		isWanted := isSettings(e.at) || (others > 0 && !l.isLate[e.at])
		if e.small == nil || !isWanted {
			continue
		}
		if l.isSensitive(string(e.small.Path)) || l.isProtected(e.small) {
			continue
		}
		_, text, err := l.sides(e.small)
		if err != nil || isBinary(text) || !utf8.Valid(text) {
			continue // list only the size; after a live command, a service may have removed the file
		}
		e.diff = listing.Diff(false, 0, nil, text)
		if !isSettings(e.at) {
			others--
		}
	}
}

// sides returns a path's content before and after the command. A version that is not a regular file is empty.
func (l *lister) sides(p *changeset.Path) (before, after []byte, err error) {
	if p.Before.Type == host.File {
		before, err = read(l.open(p, p.Before))
	}
	if p.After.Type == host.File && err == nil {
		after, err = read(l.open(p, p.After))
	}
	return before, after, err
}

// open opens n, the old or new version of a path. It reads from the real host if neither the overlay nor the journal
// has that version.
func (l *lister) open(p *changeset.Path, n host.Node) (io.ReadCloser, error) {
	if n.Src != nil || n.Blob != "" {
		return replace.Open(n, l.w.Blobs)
	}
	return l.h.OpenAt(string(p.Path))
}

func read(r io.ReadCloser, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(r)
}

// isSensitive reports whether a glyph has put a sensitive value into a file.
func (l *lister) isSensitive(at string) bool {
	rec := l.w.Record(port.PathSort, at)
	return rec != nil && slices.ContainsFunc(rec.Layers, func(layer state.Layer) bool { return port.Secret(layer.Glyph) })
}

// isProtected reports whether other users may not read a file, before or after the command.
func (l *lister) isProtected(p *changeset.Path) bool {
	nodes := []host.Node{p.Before, p.After}
	for _, dir := range host.Ancestors(string(p.Path)) {
		if changed := l.own[dir]; changed != nil {
			nodes = append(nodes, changed.Before, changed.After)
		}
	}
	return listing.IsProtected(l.w, string(p.Path), nodes...)
}

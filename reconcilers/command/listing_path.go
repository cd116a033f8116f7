package command

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/internal/changeset"
	"golem/reconcilers/port"
	"golem/reconcilers/swap"
)

// roleOf says why a file gives rights or runs by itself, by its path alone; "" for any other.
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

// rightsOf says which rights a change gives, or why it runs by itself; "" for neither. The units of a package are told by
// the calls that start them.
func (l *lister) rightsOf(p *changeset.Path) string {
	var all []string
	after, at := p.After, string(p.Path)
	if role := roleOf(at); role != "" && after.Type != host.Dir && !p.Before.SameContent(after) && (p.Package == "" || role != "unit") {
		all = append(all, role)
	}
	if bits := after.Mode &^ p.Before.Mode; after.Type == host.File && !p.Before.SameContent(after) && p.Package == "" {
		all = append(all, setIDs(after.Mode)...) // another program runs with these rights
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

// capabilityNames spells the attribute security.capability. After 4 bytes of version, each 8 bytes have 32 permitted and 32
// inheritable bits.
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

// owned says who owns something new and who may use it, where that is not the usual.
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

// metaText says which metadata of a path change.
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

// diffOf compares the two sides of a text that everybody may read.
func (l *lister) diffOf(p *changeset.Path) (string, error) {
	const maxShown = 64 << 10 // of a new file
	if p.After.Type != host.File || p.Made() && p.After.Size > maxShown {
		return "", nil
	}
	if !l.everybodyReads(p) {
		return "     not shown: not everybody may read it\n", nil
	}
	var sides [2][]byte
	for i, n := range []host.Node{p.Before, p.After} {
		var err error
		switch {
		case n.Type != host.File:
		case n.Src != nil || n.Blob != "":
			sides[i], err = read(swap.Open(n, l.w.Blobs))
		default:
			sides[i], err = read(l.h.OpenAt(string(p.Path)))
		}
		if err != nil {
			return "", err
		}
	}
	var b strings.Builder
	for line := range strings.Lines(port.UnifiedWith(0, sides[0], sides[1])) {
		if !strings.HasPrefix(line, "@@ ") {
			b.WriteString(line[:1] + "    " + line[1:]) // beneath its file
		}
	}
	return b.String(), nil
}

func read(r io.ReadCloser, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(r)
}

// everybodyReads reports whether others than a file's owner and group may read it, before the command and after it.
func (l *lister) everybodyReads(p *changeset.Path) bool {
	const others, enter = 0o004, 0o001
	if !p.Made() && p.Before.Mode&others == 0 || p.After.Mode&others == 0 {
		return false
	}
	return !slices.ContainsFunc(host.Ancestors(string(p.Path)), func(dir string) bool {
		if up := l.own[dir]; up != nil {
			return up.After.Mode&enter == 0 || !up.Made() && up.Before.Mode&enter == 0
		}
		n, err := l.w.Lstat(dir)
		return err != nil || n.Mode&enter == 0
	})
}

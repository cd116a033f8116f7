package adopt

import (
	"fmt"
	"io"
	"maps"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/internal/phrases"
	"golem/reconcilers/adopt/edits"
	"golem/reconcilers/host"
	"golem/reconcilers/host/linux"
	"golem/reconcilers/kinds/apt"
	"golem/reconcilers/system/dpkg"
	"golem/scrolls"
)

// maxProgram is the size of the largest compiled program that is copied beside a scroll.
const maxProgram = 32 << 20

// addFile declares a file as briefly as possible. If the content is as its package shipped it, only the mode and owner are
// declared. If a few lines differ, only those are declared. Otherwise the whole content is.
func (c *drafter) addFile(p, why string) *item {
	n, err := c.observe(p)
	if err != nil {
		c.remark("%v", err)
		return nil
	}
	attrs := scrolls.Attrs{"path": p, "mode": fmt.Sprintf("%04o", n.Mode), "owner": c.w.Host.UserName(n.UID), "group": c.w.Host.GroupName(n.GID)}
	sum, owner := c.shippedSum(p)
	if sum != "" {
		if now, err := dpkg.MD5(c.w.Host, p); err == nil && now == sum {
			return c.declare("file", attrs, why)
		}
	}
	if int64(len(n.Data)) != n.Size {
		c.remark("%s (%s): its %s are too many for a scroll; declare it with a source", host.Quoted(p), why, phrases.BytesText(n.Size))
		return nil
	}
	if p == hostsFile {
		c.addHosts(string(n.Data))
		return nil
	}
	if c.needsCrontabCommand(p, n) {
		return c.addCrontab(p, why, string(n.Data))
	}
	body := &content{path: p, data: n.Data, isPrivate: c.isPrivate(p, n), hasClosedMode: !n.WorldReadable()}
	isEdited := false
	if shipped, ok := c.shippedText(p); ok {
		body.shipped, body.hasOwnMode = shipped, !c.hasShippedMode(p, owner, n)
		was, now := c.managed.withoutManagedEdits(p, shipped, n.Data)
		isEdited = len(c.managed.edits[p]) > 0 && edits.SameSettings(was, now)
		if !isEdited {
			body.edits, isEdited = edits.Between(p, was, now)
		}
	}
	switch {
	case isEdited && len(body.edits) == 0 && body.hasOwnMode:
		return c.declare("file", attrs, why)
	case isEdited && len(body.edits) == 0: // the file differs only in golem's own edits or in formatting
		return nil
	case !isEdited && len(c.managed.edits[p]) > 0:
		c.remark("%s (%s): golem manages a part of it, and the rest cannot be told from that part", host.Quoted(p), why)
		return nil
	}
	if sum == "" || !body.hasOwnMode {
		withoutRoot(attrs)
	}
	c.remarkOnAttributes(p, n)
	it := c.declare("file", attrs, why)
	it.content = body
	return it
}

// remarkOnAttributes adds a remark about a path's extended attributes, which the scroll does not reproduce.
func (c *drafter) remarkOnAttributes(p string, n host.Node) {
	if names := attributeNames(n); len(names) > 0 {
		c.remark("the ACL, capabilities or attributes of %s: %s", host.Quoted(p), phrases.AndList(names))
	}
}

// attributeNames returns the names of a path's extended attributes, except the SELinux label, which every path has.
func attributeNames(n host.Node) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(n.Xattrs)), func(name string) bool { return name == linux.SELinuxLabel })
}

// observe returns a regular file's metadata, and also its content unless the file is too large.
func (c *drafter) observe(p string) (host.Node, error) {
	n, err := c.w.Look(p)
	isSmallExecutable := n.Size <= maxProgram && n.Mode&0o111 != 0
	switch {
	case err != nil:
		return n, err
	case n.Type != host.File:
		return n, fmt.Errorf("read %s: it is no regular file", host.Quoted(p))
	case n.Size <= maxText:
		return c.w.Host.Observe(c.w.Dirs, p, maxText)
	case c.WithFiles && isSmallExecutable && strings.HasPrefix(c.head(p), elfMagic):
		return c.w.Host.Observe(c.w.Dirs, p, maxProgram)
	}
	return n, nil
}

const elfMagic = "\x7fELF"

// head returns up to 64 bytes from the start of a regular file, or "" if the file cannot be read.
func (c *drafter) head(p string) string {
	if n, err := c.w.Look(p); err != nil || n.Type != host.File {
		return ""
	}
	f, err := c.w.Host.OpenAt(p)
	if err != nil {
		return ""
	}
	defer f.Close()
	head := make([]byte, 64)
	n, _ := io.ReadFull(f, head) // a file may be shorter
	return string(head[:n])
}

// isPrivate reports whether a file's mode or a parent directory keeps other users from reading it, which suggests a secret.
// It is false for crontabs, because cron requires a strict mode whatever the content. The same holds for sudoers files,
// but only if Options.WithFiles is set.
func (c *drafter) isPrivate(p string, n host.Node) bool {
	if host.Beneath(p, crontabDir) || (c.WithFiles && isSudoers(p)) {
		return false
	}
	return !n.WorldReadable() || c.closedAbove(p) != ""
}

// closedAbove returns the nearest parent directory that other users cannot enter, or "".
func (c *drafter) closedAbove(p string) string {
	for _, dir := range host.Ancestors(p) {
		if up, err := c.w.Look(dir); err != nil || (up.Type == host.Dir && up.Mode&0o001 == 0) {
			return dir
		}
	}
	return ""
}

// addClosedDirectories declares directories like a home with mode 0700, if they hold a declared file whose own mode is
// world-readable. A fresh host might otherwise create the directory with an open mode, and expose the file.
func (c *drafter) addClosedDirectories() {
	for _, it := range slices.Clone(c.items) {
		if it.content == nil || !it.content.isPrivate || it.content.hasClosedMode {
			continue
		}
		if dir := c.closedAbove(it.path()); !host.Protected[dir] && c.find("directory", dir) == nil {
			c.addFor(it.leaf, Proposal{"directory", dir, "its mode keeps other users from the files in it"})
		}
	}
}

func isSudoers(p string) bool { return p == "/etc/sudoers" || host.Beneath(p, "/etc/sudoers.d") }

const hostsFile = "/etc/hosts"

// addHosts declares the lines of /etc/hosts, except the standard lines of an installation. A line with this host's own name
// is put into the section of the scroll that applies only to this machine.
func (c *drafter) addHosts(text string) {
	short, _, _ := strings.Cut(c.Hostname, ".")
	isOwn := func(name string) bool { return name == short || strings.HasPrefix(name, short+".") }
	isUsual := func(name string) bool { return strings.HasPrefix(name, "localhost") || strings.HasPrefix(name, "ip6-") }
	seen := map[string]bool{}
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\r\n")
		bare, _, _ := strings.Cut(line, "#")
		words := strings.Fields(bare)
		if len(words) < 2 || seen[line] || c.isManagedLine(hostsFile, line) {
			continue
		}
		seen[line] = true
		address, _ := netip.ParseAddr(words[0]) // an invalid address simply counts as not loopback
		names := slices.DeleteFunc(slices.Clone(words[1:]), func(name string) bool { return isUsual(name) || (isOwn(name) && address.IsLoopback()) })
		if len(names) == 0 || !isWritable(line) {
			continue
		}
		attrs := scrolls.Attrs{"path": hostsFile, "line": line}
		for _, end := range []string{`$`, `\s`} {
			match := `\s` + regexp.QuoteMeta(names[0]) + end
			if countMatches(match, line) == 1 && countMatches(match, text) == 1 {
				attrs["match"] = match
			}
		}
		it := c.declare("line", attrs, "names that no installer writes")
		it.label, it.leaf = names[0], c.leaf(systemLeaf)
		if slices.ContainsFunc(words[1:], isOwn) {
			it.leaf = c.leaf(machineLeaf)
		}
	}
}

func countMatches(expression, text string) int {
	re := regexp.MustCompile(expression)
	return len(slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool { return !re.MatchString(line) }))
}

// isManagedLine reports whether an applied line or region glyph already manages the given line of the file at path p.
func (c *drafter) isManagedLine(p, line string) bool {
	return slices.ContainsFunc(c.managed.edits[p], func(g *scrolls.Glyph) bool {
		args := argumentsOf(g.Attrs)
		return args.line == line || slices.Contains(strings.Split(args.content, "\n"), line)
	})
}

// available matches a file in a directory like sites-available, which nginx and Apache enable with a symlink.
var available = pattern.Of(`^(/etc/[^/]+/(site|mod|conf|module)s?)-available/([^/]+)$`)

// addRemoved declares as absent the packages, configuration files and links that somebody removed.
func (c *drafter) addRemoved() error {
	absent := func(kind, attr, name, why string) {
		if !c.managed.has(kind, name) && isWritable(name) {
			c.declare(kind, scrolls.Attrs{attr: name, "ensure": "absent"}, why)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.unwanted)) {
		absent(apt.KindName, "name", name, "removed by hand")
	}
	for _, p := range c.removed {
		absent("file", "path", p, fmt.Sprintf("%s of %s was removed by hand", host.Quoted(p), c.conffiles[p].owner))
	}
	for _, p := range slices.Sorted(maps.Keys(c.conffiles)) {
		m := available().FindStringSubmatch(p)
		if m == nil {
			continue
		}
		link := m[1] + "-enabled/" + m[3]
		marker := path.Join("/var/lib/apache2", strings.Replace(m[2], "mod", "module", 1), "disabled_by_admin", strings.TrimSuffix(m[3], path.Ext(m[3])))
		if c.skips(link) || c.exists(link) {
			continue
		}
		if c.linkedByScript(link) || (host.Beneath(p, "/etc/apache2") && c.exists(marker)) {
			absent("link", "path", link, c.conffiles[p].owner+" makes this link, and it was removed by hand")
		}
	}
	return nil
}

// linkedByScript reports whether a maintainer script creates the link with ln -s.
func (c *drafter) linkedByScript(link string) bool {
	makes := regexp.MustCompile(`\bln -\w*s(?:[^\n]|\\\n)*` + regexp.QuoteMeta(link) + `\b`)
	return slices.ContainsFunc(c.scripts, func(sc script) bool { return strings.Contains(sc.text, link) && makes.MatchString(sc.text) })
}

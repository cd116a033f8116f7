package adopt

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/system/systemd"
)

// A leaf is a section of the generated scroll. It holds the glyphs of one program, like nginx, or of a general topic.
type leaf struct {
	name  string
	rank  int    // leaves run by rank, then by name
	about string // the comment above the leaf in the scroll
	// ships is a package of the program that this section is about, like "nginx-common", or "" if there is no such package.
	ships string
}

const (
	aptLeaf        = "apt"
	accountsLeaf   = "accounts"
	systemLeaf     = "system"
	packagesLeaf   = "packages"
	filesLeaf      = "files"
	cronLeaf       = "cron"
	containersLeaf = "containers"
	machineLeaf    = "this-machine"
)

// The ranks order the sections of the generated scroll, so that on a fresh host each runs after its prerequisites.
const (
	aptRank = iota
	accountsRank
	systemRank
	packagesRank
	programRank
	filesRank
	ownRank
	cronRank
	containersRank
	machineRank
)

var fixedLeaves = map[string]leaf{
	aptLeaf:        {rank: aptRank, about: "Where packages come from."},
	accountsLeaf:   {rank: accountsRank},
	systemLeaf:     {rank: systemRank, about: "Settings of the base system."},
	packagesLeaf:   {rank: packagesRank, about: "Packages without settings of their own."},
	filesLeaf:      {rank: filesRank, about: "Files that no program names."},
	cronLeaf:       {rank: cronRank},
	containersLeaf: {rank: containersRank, about: "Without their environment, which may hold secrets: add env where they need it."},
	machineLeaf:    {rank: machineRank, about: "Disks, network and name. They would break another machine, so this leaf is only for the scanned one."},
}

// leaf returns the named section of the scroll, and creates it if needed. A name that is not predefined in fixedLeaves is
// assumed to be a program's name.
func (c *drafter) leaf(name string) *leaf {
	if c.leaves[name] == nil {
		l := cmp.Or(fixedLeaves[name], leaf{rank: programRank})
		l.name = name
		c.leaves[name] = &l
	}
	return c.leaves[name]
}

func compareLeaves(a, b *leaf) int {
	return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.name, b.name))
}

var (
	// packagePart matches a package name's suffix for a component or version, like "-server" or "-15".
	packagePart = pattern.Of(`(-(server|client|common|core|base|bin|cli|ce|config|daemon|data|extras|full|light|runtime|sftp|tools|utils|\d[\d.]*)(-.*)?|\.io)$`)
	plugin      = pattern.Of(`^(?:lib(nginx|apache2)-mod-|(php)[\d.]*(?:-|$)|(dovecot|postfix)-|open(ssh)-)`)
	// basePrograms matches the programs that count as the base system, in addition to essential and required packages.
	basePrograms = pattern.Of(`^(systemd(-sysv)?|udev|dbus.*|procps|adduser|netbase|init.*|kmod|locales|libc6?|libpam.*|ca-certificates|openssl|iproute2)$`)
	// machinePackages matches packages for specific hardware or clouds. machinePaths matches the configuration of disks,
	// network and hostname.
	machinePackages = pattern.Of(`^(linux-(image|headers|modules|generic|virtual)|grub|shim-|firmware-|cloud-|efibootmgr$|` +
		`qemu-guest-agent$|open-vm-tools$|hyperv-|.*-microcode$)`)
	machinePaths = pattern.Of(`^/etc/(hostname|mailname|machine-info|fstab|crypttab|default/grub(\.d)?|mdadm|lvm|cloud|netplan|` +
		`network/interfaces(\.d)?|systemd/network|` +
		`NetworkManager/system-connections|iscsi/initiatorname\.iscsi|initramfs-tools/conf\.d/resume|udev/rules\.d/7\d-(persistent|cloud)[^/]*)(/|$)`)
	// commonDirs matches directories that many programs share, whichever package ships them.
	commonDirs = pattern.Of(`^/etc(/(default|init\.d|ssl|opt)(/.*)?)?$`)
	systemDirs = pattern.Of(`^/etc/(systemd|udev|security|pam\.d|profile\.d|alternatives|localtime|timezone|environment|motd|skel|update-motd\.d|` +
		`(sysctl|modprobe|modules-load)\.d)(/|$)`)
	// unitPath matches the path of a unit file or drop-in. The first group is the unit's name.
	unitPath       = pattern.Of(`^/(?:etc|usr/lib|usr/local/lib)/systemd/system/([^/]+\.(?:service|socket|timer|path|mount|automount|target|slice))(\.d(/.*)?)?$`)
	systemdSetting = pattern.Of(`^/etc/systemd/(\w+)\.conf(\.d/.*)?$`)
)

// programOf returns the name of the program that a package is a part of: nginx for nginx-common.
func (c *drafter) programOf(pkg string) string {
	name, _, _ := strings.Cut(pkg, ":")
	if m := plugin().FindStringSubmatch(name); m != nil {
		return strings.Join(m[1:], "")
	}
	if name == "mysql-common" && c.dpkg.State("mariadb-common").Installed() {
		return "mariadb"
	}
	return packagePart().ReplaceAllString(name, "")
}

// leafOfPackage returns the section of the scroll for a package's files and systemd units.
func (c *drafter) leafOfPackage(pkg string) *leaf {
	program := c.programOf(pkg)
	p := c.dpkg.Packages[c.resourceOf(pkg)]
	isRequired := p != nil && (p.Essential || p.Priority == "required")
	isBaseProgram := program == aptLeaf || basePrograms().MatchString(program)
	switch {
	case machinePackages().MatchString(pkg):
		return c.leaf(machineLeaf)
	case p == nil || isRequired || isBaseProgram:
		return c.leaf(systemLeaf)
	}
	l := c.leaf(leafName(program))
	l.ships = cmp.Or(l.ships, c.resourceOf(pkg))
	return l
}

// leafName converts a program or unit name to a valid leaf name.
func leafName(name string) string {
	return cmp.Or(strings.Trim(notInLeafName().ReplaceAllString(name, "-"), "-"), "unit")
}

var notInLeafName = pattern.Of(`[^\w-]+`)

// packageOfUnit returns the package that ships a unit, its template or its init script; "" for none.
func (c *drafter) packageOfUnit(unit string) string {
	for _, name := range []string{unit, systemd.TemplateOf(unit)} {
		if owner := c.owner("/usr/lib/systemd/system/" + name); name != "" && owner != "" {
			return owner
		}
	}
	return c.owners["/etc/init.d/"+strings.TrimSuffix(unit, ".service")]
}

// stemOf returns a unit's name without its instance and suffix, so a service and its timer have the same stem.
func stemOf(unit string) string {
	stem, _, _ := strings.Cut(strings.TrimSuffix(unit, path.Ext(unit)), "@")
	return leafName(stem)
}

// leafOfUnit returns the section of the scroll for a systemd unit: its package's section, or else a section of its own.
func (c *drafter) leafOfUnit(unit string) *leaf {
	if pkg := c.packageOfUnit(unit); pkg != "" {
		return c.leafOfPackage(pkg)
	}
	name := stemOf(unit)
	isNew := c.leaves[name] == nil
	l := c.leaf(name)
	if isNew && l.rank == programRank {
		l.rank = ownRank
	}
	return l
}

// findOwnUnits records the declared unit files that belong to no package in c.ownUnits.
func (c *drafter) findOwnUnits() error {
	for _, it := range c.items {
		if m := unitPath().FindStringSubmatch(it.path()); m != nil && m[2] == "" && c.packageOfUnit(m[1]) == "" {
			c.ownUnits = append(c.ownUnits, m[1])
		}
	}
	return nil
}

// assignLeaves puts each glyph into a section of the scroll, chosen by its package, path or kind. Files that fit nowhere
// are left for followReferences.
func (c *drafter) assignLeaves() error {
	for _, it := range c.items {
		switch {
		case it.leaf != nil, it.is("apt", "git"): // addPackages assigns the packages later
		case it.is("file", "link", "directory"):
			it.leaf = c.leafOfPath(it.path())
		case it.is("service"):
			it.leaf = c.leafOfUnit(it.name())
		case it.is("user", "group"):
			it.leaf = c.leaf(accountsLeaf)
		case it.is("repository"):
			it.leaf = c.leaf(aptLeaf)
		case it.is("container", "network", "compose"):
			it.leaf = c.leaf(containersLeaf)
		default:
			it.leaf = c.leaf(systemLeaf)
		}
	}
	return nil
}

// leafOfPath returns the section of the scroll for a path, judging by its package or its directory, or nil.
func (c *drafter) leafOfPath(p string) *leaf {
	unit, setting := unitPath().FindStringSubmatch(p), systemdSetting().FindStringSubmatch(p)
	owner := cmp.Or(c.conffiles[p].owner, c.ucfOwners[p])
	switch {
	case machinePaths().MatchString(p):
		return c.leaf(machineLeaf)
	case host.Beneath(p, "/etc/apt") && (owner == "" || c.leafOfPackage(owner).rank == systemRank), host.Beneath(p, "/usr/share/keyrings"):
		return c.leaf(aptLeaf)
	case host.Beneath(p, "/var/lib/systemd/linger"):
		return c.leaf(accountsLeaf)
	case host.Beneath(p, crontabDir):
		return c.leafOfPackage(cmp.Or(c.owner("/usr/bin/crontab"), cronLeaf))
	case host.Beneath(p, "/etc/alternatives"): // the link's target may belong to any program
		return c.leaf(filesLeaf)
	case unit != nil:
		return c.leafOfUnit(unit[1])
	case setting != nil && c.dpkg.State("systemd-"+setting[1]).Installed():
		return c.leafOfPackage("systemd-" + setting[1])
	case owner != "":
		return c.leafOfPackage(owner)
	case c.owner(p) != "" && len(c.shippers[p]) <= 1:
		return c.leafOfPackage(c.owner(p))
	case systemDirs().MatchString(p):
		return c.leaf(systemLeaf)
	}
	for _, dir := range append([]string{p}, host.Ancestors(p)...) {
		if pkg := c.packageOfDir(dir); pkg != "" {
			return c.leafOfPackage(pkg)
		}
	}
	return nil
}

// packageOfDir returns a package that a directory in /etc belongs to, or "". If packages of several programs ship the
// directory, its name decides: /etc/logrotate.d belongs to logrotate.
func (c *drafter) packageOfDir(dir string) string {
	if commonDirs().MatchString(dir) {
		return ""
	}
	top, _, _ := strings.Cut(strings.TrimPrefix(dir, "/etc/"), "/")
	programs := map[string]string{}
	for _, pkg := range c.shippers[dir] {
		if c.dpkg.State(c.resourceOf(pkg)).Installed() {
			programs[c.programOf(pkg)] = pkg
		}
	}
	isDropIns := strings.Contains(top, ".")
	for _, program := range slices.Sorted(maps.Keys(programs)) {
		if (len(programs) == 1 && !isDropIns) || strings.HasPrefix(top, program) {
			return programs[program]
		}
	}
	return ""
}

// leafByName returns the scroll section of the program that a path is named after, or nil. For example, /etc/app/app.conf
// and /etc/default/app belong to the section "app".
func (c *drafter) leafByName(p string) *leaf {
	m := namedAfter().FindStringSubmatch(p)
	if m == nil {
		return nil
	}
	if at := slices.IndexFunc(c.ownUnits, func(unit string) bool { return stemOf(unit) == m[1] }); at >= 0 {
		return c.leafOfUnit(c.ownUnits[at])
	}
	for _, pkg := range c.dpkg.Installed() {
		if host.Beneath(p, "/etc") && c.programOf(pkg) == m[1] {
			return c.leafOfPackage(pkg)
		}
	}
	return nil
}

var namedAfter = pattern.Of(`^/(?:etc/default|etc/opt|usr/local/(?:etc|s?bin|lib|share)|etc|opt|srv)/([\w-]+)(?:[./]|$)`)

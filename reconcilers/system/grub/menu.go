package grub

import (
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/mountinfo"
	"golem/reconcilers/host/rootfs"
)

// A Loader is a snapshot of a host's boot loader. It identifies kernels by their release, as uname -r prints it.
type Loader struct {
	// Running is the kernel that runs; "" in a container, which boots none.
	Running string
	// First is the kernel of the menu's first entry, which GRUB boots by default; "" if unknown.
	First string
	// NoTrial is the reason why golem cannot boot a new kernel once as a trial; "" if it can.
	NoTrial string

	host *host.Host
	root rootfs.Root
	menu menu
	// isCustomized is true if golem wrote /boot/grub/custom.cfg. trial holds the variables in /boot/grub/golem.env.
	isCustomized bool
	trial        map[string]string
}

// Read reads the boot loader's state from its files. It runs no program.
func Read(h *host.Host) *Loader {
	root := rootfs.Root(h.Root)
	l := &Loader{host: h, root: root}
	if isContainer(root) || h.IsAhead() {
		return l
	}
	l.Running = strings.TrimSpace(root.Read("/proc/sys/kernel/osrelease"))
	l.menu, l.trial = parseMenu(root.Read(MenuFile)), parseVariables(root.Read(trialFile))
	l.isCustomized = strings.HasPrefix(root.Read(customFile), madeByGolem)
	if l.NoTrial = l.whyFirstIsUnknown(); l.NoTrial == "" {
		l.First, l.NoTrial = l.menu.entries[0].kernel(), l.whyNoTrial()
	}
	return l
}

func (l *Loader) whyFirstIsUnknown() string {
	switch {
	case len(l.menu.entries) == 0 || !l.wasBootedByGRUB():
		return "GRUB did not boot this host from " + MenuFile
	case !l.isCustomized && !l.lacksCustomFile():
		return customFile + " is somebody else's"
	case l.menu.hasOtherDefault:
		return "GRUB_DEFAULT is not 0"
	case parseVariables(l.root.Read(Dir + "/grubenv"))["next_entry"] != "":
		return "grub-reboot has chosen the next entry"
	case !strings.HasPrefix(l.menu.entries[0].id, "gnulinux-") || l.menu.entries[0].kernel() == "":
		return "golem does not understand the first entry of GRUB's menu"
	}
	return ""
}

func (l *Loader) whyNoTrial() string {
	switch {
	case hasSecureBoot(l.root):
		return secureBootIsOn
	case l.menu.hasPassword || !l.root.Lacks(MenuFile+".sig"):
		return "GRUB's menu has a password or a signature"
	case !l.menu.readsCustomFile:
		return "GRUB's menu does not read " + customFile
	case !l.menu.entries[0].isOnWritableDisk():
		return "GRUB can write to /boot only on ext4 or XFS, without LVM, RAID or encryption"
	case l.isReadOnly():
		return Dir + " is read-only"
	case l.trial[stateVariable] == unusable:
		return "GRUB did not begin an earlier trial, as " + trialFile + " records"
	case l.menu.idOf(l.Running) == "":
		return "GRUB's menu lacks the running kernel"
	}
	return ""
}

func (l *Loader) lacksCustomFile() bool {
	return l.root.Lacks(customFile) && l.root.Link(customFile) == ""
}

// wasBootedByGRUB checks the kernel's command line for BOOT_IMAGE. Syslinux sets that too, but also adds initrd=.
func (l *Loader) wasBootedByGRUB() bool {
	line := l.root.Read("/proc/cmdline")
	first, _, _ := strings.Cut(line, " ")
	return strings.HasPrefix(first, "BOOT_IMAGE=") && releaseOf(first) == l.Running && !strings.Contains(line, " initrd=")
}

func (l *Loader) isReadOnly() bool {
	dir := l.root.Real(Dir)
	var holder mountinfo.Mount
	for _, m := range mountinfo.Parse(l.root.Read(mountinfo.Path)) {
		containsDir := m.At == dir || m.At == "/" || host.Beneath(dir, m.At)
		if containsDir && len(m.At) >= len(holder.At) {
			holder = m
		}
	}
	return holder.At != "" && !holder.Writable()
}

// releaseOf returns the release in the path of a kernel, as in /boot/vmlinuz-RELEASE.
func releaseOf(image string) string {
	_, release, _ := strings.Cut(path.Base(image), "-")
	return release
}

// A menu is a grub.cfg, in the layout that update-grub gives it.
type menu struct {
	entries                                       []entry
	hasOtherDefault, hasPassword, readsCustomFile bool
}

// An entry is a menuentry. In a submenu, its id has the form SUBMENU>ENTRY.
type entry struct {
	id    string
	lines []string
}

func parseMenu(text string) (m menu) {
	var submenu string
	var open *entry
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		command, _ := splitCommand(line)
		switch assignment := strings.TrimPrefix(line, "set "); {
		case open != nil && line == "}":
			m.entries, open = append(m.entries, *open), nil
		case open != nil:
			open.lines = append(open.lines, line)
		case line == "}":
			submenu = ""
		case command == "submenu":
			submenu = idIn(line) + ">"
		case command == "menuentry":
			open = &entry{id: submenu + idIn(line)}
		case command == "source" && strings.HasSuffix(line, "/custom.cfg"):
			m.readsCustomFile = true
		case strings.HasPrefix(assignment, "superusers="):
			m.hasPassword = true
		case strings.HasPrefix(assignment, "default=") && assignment != `default="0"` && assignment != `default="${next_entry}"`:
			m.hasOtherDefault = true
		}
	}
	return m
}

// splitCommand returns the first two words of a line.
func splitCommand(line string) (command, argument string) {
	words := append(strings.Fields(line), "", "")
	return words[0], words[1]
}

// idIn returns the id in the first line of an entry or submenu; "" for none.
func idIn(line string) string {
	_, rest, _ := strings.Cut(line, "$menuentry_id_option '")
	id, _, _ := strings.Cut(rest, "'")
	return id
}

// idOf returns the id of the entry that boots a kernel normally. That id does not change when other kernels are installed.
func (m menu) idOf(kernel string) string {
	for _, e := range m.entries {
		if strings.HasPrefix(e.id, "gnulinux-") && strings.Contains(e.id, "gnulinux-"+kernel+"-advanced-") {
			return e.id
		}
	}
	return ""
}

// arguments returns the first argument of each call of a command.
func (e entry) arguments(command string) (all []string) {
	for _, line := range e.lines {
		if name, argument := splitCommand(line); name == command {
			all = append(all, argument)
		}
	}
	return all
}

// kernel returns the kernel that the entry boots, or "" unless the entry has exactly one linux command.
func (e entry) kernel() string {
	if images := e.arguments("linux"); len(images) == 1 {
		return releaseOf(images[0])
	}
	return ""
}

// isOnWritableDisk reports whether save_env works on the entry's disk, by the modules that GRUB needs to read it.
func (e entry) isOnWritableDisk() bool {
	needs := func(modules ...string) bool {
		return slices.ContainsFunc(e.arguments("insmod"), func(name string) bool { return slices.Contains(modules, name) })
	}
	return needs("ext2", "xfs") && !needs("lvm", "diskfilter", "cryptodisk")
}

// parseVariables parses an environment block, like grubenv.
func parseVariables(text string) map[string]string {
	all := map[string]string{}
	for line := range strings.SplitSeq(text, "\n") {
		if name, value, isVariable := strings.Cut(line, "="); isVariable {
			all[name] = value
		}
	}
	return all
}

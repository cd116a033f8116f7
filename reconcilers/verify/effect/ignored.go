package effect

import (
	"os"
	"path"
	"regexp"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/system/configtest"
)

// nameRules has the file names that programs accept in their directories, by default below /etc.
var nameRules = []struct {
	dirs, reader string
	accepts      func() *regexp.Regexp
	rule         string
}{
	{"cron.d cron.*ly", "cron", pattern.Of(`^[\w-]+$`), `may have only letters, digits, "_" and "-"`},
	{"sudoers.d", "sudo", pattern.Of(`^[^.]*[^.~]$`), `must not have a dot or end in "~"`},
	{"sysctl.d", "sysctl", pattern.Of(`\.conf$`), "must end in .conf"},
	{"security/limits.d", "pam_limits", pattern.Of(`\.conf$`), "must end in .conf"},
	{"netplan", "netplan", pattern.Of(`\.yaml$`), "must end in .yaml"},
	{caDir + " " + caDir + "/*", "update-ca-certificates", pattern.Of(`\.crt$`), "must end in .crt"},
	{"apt/apt.conf.d apt/auth.conf.d", "apt", pattern.Of(`^([\w:-]+|[\w:.-]+\.conf)$`), "must end in .conf" + plainName},
	{"apt/preferences.d", "apt", pattern.Of(`^([\w:-]+|[\w:.-]+\.pref)$`), "must end in .pref" + plainName},
	{"apt/sources.list.d", "apt", pattern.Of(`^[\w:.-]+\.(list|sources)$`), "must end in .list or .sources" + plainName},
	{"apt/trusted.gpg.d", "apt", pattern.Of(`\.(gpg|asc)$`), "must end in .gpg or .asc"},
	// People also keep environment files and scripts beside their units.
	{
		"systemd/*.conf.d systemd/*/*.d tmpfiles.d modules-load.d sysusers.d", "systemd",
		pattern.Of(`(\.conf|\.sh|\benv(ironment)?)$`), "must end in .conf",
	},
	{
		"systemd/system", "systemd",
		pattern.Of(`\.(service|socket|timer|path|mount|automount|swap|target|slice|device|d|wants|requires|env|sh)$`),
		"must end in a unit's type, like .service",
	},
	{"systemd/network", "systemd", pattern.Of(`\.(network|netdev|link|key|psk)$`), "must end in .network, .netdev or .link"},
}

const plainName = `, and have only letters, digits, ".", "_" and "-"`

// whyIgnored returns a sentence on why the program that reads a directory skips a file, or "". Owners count only on a
// live host, because an ordinary user owns all files of a tree that they build.
func whyIgnored(h *host.Host, file string, n host.Node) string {
	dir, name := path.Dir(strings.TrimPrefix(file, "/etc/")), path.Base(file)
	isPlaceholder := strings.HasPrefix(name, "README") || name == ".placeholder" || name == ".keep"
	if isPlaceholder || (n.Type != host.File && n.Type != host.Link) {
		return ""
	}
	var reader string
	var faults []string
	add := func(isFaulty bool, fault string) {
		if isFaulty {
			faults = append(faults, fault)
		}
	}
	for _, r := range nameRules {
		for dirs := range strings.FieldsSeq(r.dirs) {
			if matcherOf(dir)(dirs) {
				reader = r.reader
				add(!r.accepts().MatchString(name), "its name "+r.rule)
			}
		}
	}
	hasMode := func(bits int) bool { return n.Mode != host.Any && n.Mode&bits != 0 }
	isOtherThanRoot := func(id int) bool { return h.Booted && id != 0 && id != host.Any }
	switch {
	case n.Type != host.File:
	case isCrontab(file):
		reader = "cron"
		text, _ := contentOf(h, file, n)
		lastLine := strings.TrimSpace(text[strings.LastIndexByte(text, '\n')+1:])
		add(lastLine != "" && lastLine[0] != '#', "its last line must end in a newline")
		if dir == configtest.CrontabDir {
			add(n.Mode != host.Any && n.Mode != 0o600, `it needs a file block with mode = "0600", and its user as the owner`)
			break
		}
		add(isOtherThanRoot(n.UID), "its owner must be root")
		add(hasMode(0o022), "its mode must let only the owner write")
	case reader == "cron":
		add(!hasMode(0o111), `it must be executable, as with mode = "0755"`)
	case reader == "sudo":
		add(isOtherThanRoot(n.UID), "its owner must be root")
		add(hasMode(0o002) || (hasMode(0o020) && isOtherThanRoot(n.GID)), "its mode must let only root write")
	case dir == "apt/trusted.gpg.d":
		add(n.Mode != host.Any && !hasMode(0o004), "its mode must let every user read")
	}
	if len(faults) == 0 {
		return ""
	}
	return reader + " ignores this file: " + strings.Join(faults, "; ") + "."
}

// contentOf returns the text of a small file that exists or is planned. An absent file has the empty text.
func contentOf(h *host.Host, file string, n host.Node) (text string, isKnown bool) {
	if n.Type != host.File || n.Size > host.InlineSize {
		return "", n.Type == host.Absent
	}
	data := n.Data
	if data == nil && n.Local != "" {
		data, _ = os.ReadFile(n.Local) // the hash below detects a failure
	} else if data == nil {
		data = []byte(rootfs.Root(h.Root).Head(file, host.InlineSize))
	}
	if host.FileNode(data).Hash != n.Hash {
		return "", false
	}
	return string(data), true
}

package effect

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"golem/internal/hcltext"
	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/system/configtest"
)

// A nameRule has the file names that a program accepts in its directories, by default below /etc.
type nameRule struct {
	dirs, reader string
	accepts      func() *regexp.Regexp
	rule         string
	ending       string // of an accepted name
}

var nameRules = []nameRule{
	{"cron.d cron.*ly", "cron", pattern.Of(`^[\w-]+$`), `may have only letters, digits, "_" and "-"`, ""},
	{"sudoers.d", "sudo", pattern.Of(`^[^.]*[^.~]$`), `must not have a dot or end in "~"`, ""},
	{"sysctl.d", "sysctl", pattern.Of(`\.conf$`), "must end in .conf", ".conf"},
	{"security/limits.d", "pam_limits", pattern.Of(`\.conf$`), "must end in .conf", ".conf"},
	{"netplan", "netplan", pattern.Of(`\.yaml$`), "must end in .yaml", ".yaml"},
	{caDir + " " + caDir + "/*", "update-ca-certificates", pattern.Of(`\.crt$`), "must end in .crt", ".crt"},
	{"apt/apt.conf.d apt/auth.conf.d", "apt", pattern.Of(`^([\w:-]+|[\w:.-]+\.conf)$`), "must end in .conf" + plainName, ".conf"},
	{"apt/preferences.d", "apt", pattern.Of(`^([\w:-]+|[\w:.-]+\.pref)$`), "must end in .pref" + plainName, ".pref"},
	{"apt/sources.list.d", "apt", pattern.Of(`^[\w:.-]+\.(list|sources)$`), "must end in .list or .sources" + plainName, ".list"},
	{"apt/trusted.gpg.d", "apt", pattern.Of(`\.(gpg|asc)$`), "must end in .gpg or .asc", ".asc"},
	// People also keep environment files and scripts beside their units.
	{
		"systemd/*.conf.d systemd/*/*.d tmpfiles.d modules-load.d sysusers.d", "systemd",
		pattern.Of(`(\.conf|\.sh|\benv(ironment)?)$`), "must end in .conf", ".conf",
	},
	{
		"systemd/system", "systemd",
		pattern.Of(`\.(service|socket|timer|path|mount|automount|swap|target|slice|device|d|wants|requires|env|sh)$`),
		"must end in a unit's type, like .service", ".service",
	},
	{"systemd/network", "systemd", pattern.Of(`\.(network|netdev|link|key|psk)$`), "must end in .network, .netdev or .link", ".network"},
}

const plainName = `, and have only letters, digits, ".", "_" and "-"`

var (
	oddCharacter = pattern.Of(`[^\w-]`)
	// unitSection matches the text of a file that is meant for systemd, unlike a script or data beside the units.
	unitSection = pattern.Of(`(?m)^\[[A-Z]\w+\]`)
)

// nameRuleOf returns the rule for a file's directory, or the zero value.
func nameRuleOf(file string) nameRule {
	dir := path.Dir(strings.TrimPrefix(file, "/etc/"))
	if i := slices.IndexFunc(nameRules, func(r nameRule) bool { return slices.ContainsFunc(strings.Fields(r.dirs), matcherOf(dir)) }); i >= 0 {
		return nameRules[i]
	}
	return nameRule{}
}

// acceptedPath returns a path like a file's that the rule accepts.
func (r nameRule) acceptedPath(file string) string {
	stem := path.Base(file)
	if r.ending != "" {
		stem = strings.TrimSuffix(stem, path.Ext(stem))
	}
	return path.Dir(file) + "/" + oddCharacter().ReplaceAllString(stem, "-") + r.ending
}

// whyIgnored says why the program that reads a directory skips a file. Owners count only on a live host, because an ordinary
// user owns all files of a tree that they build.
func whyIgnored(h *host.Host, file string, n host.Node) mistake {
	if unusedName().MatchString(file) || (n.Type != host.File && n.Type != host.Link) {
		return mistake{}
	}
	rule, dir := nameRuleOf(file), path.Dir(file)
	var faults, cures []string
	add := func(isFaulty bool, fault, cure string) {
		if isFaulty {
			faults, cures = append(faults, fault), appendNew(cures, cure)
		}
	}
	if rule.reader != "" {
		add(!rule.accepts().MatchString(path.Base(file)), "its name "+rule.rule, "path = "+hcltext.Quote(rule.acceptedPath(file)))
	}
	hasMode := func(bits int) bool { return n.Mode != host.Any && n.Mode&bits != 0 }
	isOtherThanRoot := func(id int) bool { return h.Booted && id != 0 && id != host.Any }
	const rootsOwn = `owner = "root"`
	isCertain := true
	switch {
	case n.Type != host.File:
	case isCrontab(file):
		rule.reader = "cron"
		text, _ := contentOf(h, file, n)
		lastLine := strings.TrimSpace(text[strings.LastIndexByte(text, '\n')+1:])
		add(lastLine != "" && lastLine[0] != '#', "its last line must end in a newline", `content = "…\n"`)
		if dir == configtest.CrontabDir {
			add(n.Mode != host.Any && n.Mode != 0o600, `it needs a file block with mode = "0600", and its user as the owner`, "")
			break
		}
		add(isOtherThanRoot(n.UID), "its owner must be root", rootsOwn)
		add(hasMode(0o022), "its mode must let only the owner write", `mode = "0644"`)
	case rule.reader == "cron":
		add(!hasMode(0o111), "it must be executable", `mode = "0755"`)
	case rule.reader == "sudo":
		add(isOtherThanRoot(n.UID), "its owner must be root", rootsOwn)
		add(hasMode(0o002) || (hasMode(0o020) && isOtherThanRoot(n.GID)), "its mode must let only root write", `mode = "0440"`)
	case dir == "/etc/apt/trusted.gpg.d":
		add(n.Mode != host.Any && !hasMode(0o004), "its mode must let every user read", `mode = "0644"`)
	case len(faults) > 0 && host.Beneath(file, "/etc/systemd"):
		text, _ := contentOf(h, file, n)
		isCertain = unitSection().MatchString(text)
	}
	if len(faults) == 0 {
		return mistake{}
	}
	return mistake{rule.reader + " ignores this file: " + strings.Join(faults, "; ") + ".", isCertain, strings.TrimSpace(strings.Join(cures, "\n"))}
}

// contentOf returns the text of a small file that exists or is planned. An absent file has the empty text.
func contentOf(h *host.Host, file string, n host.Node) (text string, isKnown bool) {
	if n.Type != host.File || n.Size > maxFileBytes {
		return "", n.Type == host.Absent
	}
	data := n.Data
	if data == nil && n.Local != "" {
		data, _ = os.ReadFile(n.Local) // the hash below detects a failure
	} else if data == nil {
		data = []byte(rootfs.Root(h.Root).Head(file, maxFileBytes))
	}
	if host.FileNode(data).Hash != n.Hash {
		return "", false
	}
	return string(data), true
}

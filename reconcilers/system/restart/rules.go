package restart

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// spared has the patterns of the services that golem leaves running by default, with the reason.
var spared = []struct{ why, patterns string }{
	{"a restart would end sessions", "dbus dbus-broker systemd-logind elogind user@* *getty@* console-getty ssh@* sshd@* " +
		"gdm gdm3 sddm lightdm xdm xrdp* emergency rescue"},
	{"a restart would end containers or virtual machines", "docker snap.docker.* containerd podman* crio lxc* lxd* incus* snap.lxd.* " +
		"libvirt* virtlo* xendomains systemd-nspawn@* k3s* kubelet"},
	{"a restart would cut the network", "networking ifup@* NetworkManager* ModemManager wpa_supplicant* openvpn* bird bird6 frr frr@* " +
		"tinc tinc@* strongswan* ipsec"},
	{"it may be upgrading packages", "apt-daily* unattended-upgrades"},
}

// isNamed reports whether a pattern matches a service, with or without its suffix.
func isNamed(unit string, patterns []string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		whole, _ := path.Match(pattern, unit) // a bad pattern matches nothing
		short, _ := path.Match(pattern, strings.TrimSuffix(unit, ".service"))
		return whole || short
	})
}

// rules decide by a service's name whether to leave it running. The first match wins, in this order: never_restart,
// always_restart, policy-rc.d, needrestart's settings, and golem's own list.
type rules struct {
	scrolls.UpgradeSettings
	host      *host.Host
	overrides []override
}

// whySpared returns why the rules forbid restarting a service, or "".
func (r rules) whySpared(ctx context.Context, unit string) string {
	switch {
	case isNamed(unit, r.NeverRestart):
		return "never_restart names it"
	case isNamed(unit, r.AlwaysRestart), unit == manager:
		return ""
	}
	why := ""
	for _, group := range spared {
		if isNamed(unit, strings.Fields(group.patterns)) {
			why = group.why
		}
	}
	switch at := slices.IndexFunc(r.overrides, func(o override) bool { return o.units.MatchString(unit) }); {
	case at >= 0 && !r.overrides[at].restarts:
		return cmp.Or(why, "needrestart's "+r.overrides[at].setting+" exempts it")
	case at < 0 && why != "":
		return why
	}
	return r.askPolicy(ctx, unit)
}

// policyProgram decides on Debian whether a package's script may start, stop or restart a service.
const policyProgram = "/usr/sbin/policy-rc.d"

// askPolicy returns why policy-rc.d prevents a service's restart, or "". It tries both names that Debian uses:
// deb-systemd-invoke passes the unit's, and invoke-rc.d the one without a suffix.
func (r rules) askPolicy(ctx context.Context, unit string) string {
	const forbidden, otherActionOnly, timeout = 101, 106, 30 * time.Second
	if st, err := os.Stat(path.Join(r.host.Root, policyProgram)); err != nil || st.Mode()&0o111 == 0 {
		return ""
	}
	for _, name := range []string{unit, strings.TrimSuffix(unit, ".service")} {
		_, err := r.host.Query(ctx, timeout, "env", policyProgram, name, "restart") // env also runs a script that has no #! line
		answer, hasAnswered := errors.AsType[*host.CommandError](err)
		switch {
		case err == nil:
		case !hasAnswered || answer.Code < 0:
			return "policy-rc.d gave no answer: " + err.Error()
		case answer.Code == forbidden || answer.Code == otherActionOnly:
			return "policy-rc.d forbids its restart"
		}
	}
	return ""
}

// An override is one entry of needrestart's override_rc or blacklist_rc.
type override struct {
	units    *regexp.Regexp
	restarts bool
	setting  string
}

var (
	// overrideStatement matches a Perl statement that sets the whole of override_rc, or one entry.
	overrideStatement  = pattern.Of(`\$nrconf\{['"]?override_rc['"]?\}\s*(=?)[^;]*`)
	overrideEntry      = pattern.Of(`qr?(?:\((.+?)\)|/(.+?)/)\s*(?:=>|\}\s*=)\s*([01])\b`)
	blacklistStatement = pattern.Of(`\$nrconf\{['"]?blacklist_rc['"]?\}[^;]*`)
	blacklistEntry     = pattern.Of(`qr?(?:\(((?:[^()]|\([^()]*\))+)\)|/(.+?)/)`)
	perlComment        = pattern.Of(`(?m)(^|\s)#.*`)
)

// readOverrides reads needrestart's configuration.
func readOverrides(h *host.Host) ([]override, error) {
	const dir = "/etc/needrestart"
	text, err := port.ReadFile(h, dir+"/needrestart.conf")
	if err != nil {
		return nil, err
	}
	names, err := h.ReadDir(dir + "/conf.d")
	for _, name := range slices.Sorted(slices.Values(names)) {
		if path.Ext(name) == ".conf" {
			more, err := port.ReadFile(h, dir+"/conf.d/"+name)
			if err != nil {
				return nil, err
			}
			text += "\n;" + more
		}
	}
	return append(parseBlacklist(text), parseOverrides(text)...), err
}

// parseOverrides returns the plain entries of override_rc in a Perl text, sorted by their patterns.
func parseOverrides(text string) (all []override) {
	restarts := map[string]bool{}
	for _, statement := range overrideStatement().FindAllStringSubmatch(perlComment().ReplaceAllString(text, ""), -1) {
		if statement[1] == "=" && !strings.Contains(statement[0], "%{") { // %{…} copies the earlier entries
			clear(restarts)
		}
		for _, entry := range overrideEntry().FindAllStringSubmatch(statement[0], -1) {
			restarts[entry[1]+entry[2]] = entry[3] == "1"
		}
	}
	for _, source := range slices.Sorted(maps.Keys(restarts)) {
		if units, err := regexp.Compile(source); err == nil { // skip Perl patterns that Go cannot compile
			all = append(all, override{units, restarts[source], "override_rc"})
		}
	}
	return all
}

// parseBlacklist returns the plain entries of blacklist_rc in a Perl text.
func parseBlacklist(text string) (all []override) {
	statements := blacklistStatement().FindAllString(perlComment().ReplaceAllString(text, ""), -1)
	for _, entry := range blacklistEntry().FindAllStringSubmatch(strings.Join(statements, "\n"), -1) {
		if units, err := regexp.Compile(entry[1] + entry[2]); err == nil { // skip Perl patterns that Go cannot compile
			all = append(all, override{units, false, "blacklist_rc"})
		}
	}
	return all
}

// Package lockout judges what a plan does to the ssh login that runs golem.
//
// lockout.go finds the changes that may cut that login off, by their paths, units, packages, accounts and commands.
// closing.go finds the changes that certainly do. A false alarm in lockout.go costs one login; one in closing.go refuses a run.
package lockout

import (
	"os/user"
	"path"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// A subsystem is a part of the host on which a login depends. Its lists have patterns of path.Match. A pattern in paths also
// covers the files beneath it.
type subsystem struct {
	name                             string
	paths, units, packages, programs []string
}

var sshServer = subsystem{
	name:     "sshd",
	paths:    strings.Fields("/etc/ssh /etc/default/ssh /etc/sysconfig/sshd /etc/crypto-policies /etc/hosts.allow /etc/hosts.deny /etc/default/dropbear"),
	units:    strings.Fields("ssh sshd dropbear"),
	packages: strings.Fields("openssh-server dropbear*"),
	programs: strings.Fields("sshd update-crypto-policies"),
}

// clientFiles are the files in /etc/ssh that sshd does not read.
var clientFiles = strings.Fields("/etc/ssh/ssh_config /etc/ssh/ssh_config.d /etc/ssh/ssh_known_hosts")

var subsystems = []subsystem{sshServer, {
	name:     "PAM",
	paths:    strings.Fields("/etc/pam.conf /etc/pam.d /etc/security /etc/authselect /etc/nologin /etc/shells /etc/nsswitch.conf /etc/sssd /etc/nslcd.conf"),
	units:    strings.Fields("sssd nslcd"),
	packages: strings.Fields("libpam-* pam sssd"),
	programs: strings.Fields("pam-auth-update authselect"),
}, {
	name:     "sudo",
	paths:    strings.Fields("/etc/sudoers /etc/sudoers.d /etc/sudoers-rs /etc/sudo.conf"),
	packages: strings.Fields("sudo sudo-*"),
}, {
	name: "the firewall",
	paths: strings.Fields("/etc/nftables* /etc/*.nft /etc/*/*.nft /etc/iptables* /etc/ufw /etc/default/ufw /etc/firewalld /etc/ferm /etc/shorewall* " +
		"/etc/fail2ban /etc/sysconfig/nftables.conf /etc/sysconfig/ip*tables"),
	units:    strings.Fields("nftables ip*tables netfilter-persistent ufw *firewall* ferm shorewall* fail2ban"),
	packages: strings.Fields("nftables iptables-* netfilter-persistent ufw firewalld ferm shorewall* fail2ban"),
	programs: strings.Fields("nft ip*tables ip*tables-* ufw firewall-cmd *-firewall netfilter-persistent"),
}, {
	name: "the network",
	paths: strings.Fields("/etc/network /etc/netplan /etc/systemd/network /etc/systemd/networkd.conf* /etc/NetworkManager " +
		"/etc/sysconfig/network* /etc/dhcp/dhclient* /etc/dhcpcd.conf /etc/wireguard /etc/openvpn"),
	units:    strings.Fields("networking network systemd-networkd NetworkManager ifup dhcpcd wg-quick openvpn* tailscaled"),
	packages: strings.Fields("ifupdown* netplan.io network-manager NetworkManager systemd-networkd dhcpcd* isc-dhcp-client"),
	programs: strings.Fields("ip ifup ifdown ifreload ifconfig netplan networkctl nmcli wg-quick tailscale"),
}}

var (
	// routingKey matches the keys of the kernel parameters that decide which packets arrive.
	routingKey = pattern.Of(`^sysctl:net[./]ipv[46][./]conf[./]`)
	// unitFile matches a unit's file, its drop-ins and the links that enable it.
	unitFile = pattern.Of(`^/(?:etc|run|lib|usr/lib)/systemd/system/(?:[^/]+\.wants/)?([^/]+)`)
	// commandWord matches the names and paths in a command line.
	commandWord = pattern.Of(`[\w./@+-]+`)
)

// A Run has the parts of a plan that may change the host, and the account that has logged in.
type Run struct {
	Host      *host.Host
	Account   *user.User
	Turns     []*port.Turn
	Units     []port.UnitEffect
	Triggered []*scrolls.Glyph // the glyphs whose triggers fire
}

// A Risk lists the changes of a run that may cut the login off.
type Risk struct {
	Subsystems []string // for a sentence, like "sshd" and "the account deploy"; empty if there is no risk
	Keys       []scrolls.Key
}

// HasSSHD reports whether the run changes sshd.
func (r Risk) HasSSHD() bool { return slices.Contains(r.Subsystems, sshServer.name) }

// Risk returns the run's changes that may cut the login off.
func (r Run) Risk() (risk Risk) {
	account := r.accountSubsystem()
	for _, s := range append(slices.Clone(subsystems), account) {
		var keys []scrolls.Key
		for _, t := range r.changes() {
			if s.isChangedBy(t) || (s.name == account.name && r.changesAccount(t)) {
				keys = append(keys, t.Step.Glyphs[0].Key)
			}
		}
		for _, u := range r.Units {
			if u.Do != "forget" && s.hasUnit(u.Unit) {
				keys = append(keys, u.Key)
			}
		}
		for _, g := range r.Triggered {
			if s.isNamedBy(g) {
				keys = append(keys, g.Key)
			}
		}
		if len(keys) > 0 {
			risk.Subsystems, risk.Keys = append(risk.Subsystems, s.name), append(risk.Keys, keys...)
		}
	}
	return risk
}

// changes returns the turns that change a glyph's resource on the host, or may do so.
func (r Run) changes() []*port.Turn {
	return slices.DeleteFunc(slices.Clone(r.Turns), func(t *port.Turn) bool {
		isIdle := !t.Acts && t.Deferred == nil
		return isIdle || t.Step == nil || len(t.Step.Glyphs) == 0
	})
}

// accountSubsystem returns the files and programs that decide about the account's logins.
func (r Run) accountSubsystem() subsystem {
	s := subsystem{
		name:     "the account " + r.Account.Username,
		paths:    strings.Fields("/etc/passwd /etc/shadow /etc/group /etc/profile /etc/bash.bashrc"),
		programs: strings.Fields("usermod userdel deluser gpasswd chage chsh"),
	}
	for _, name := range strings.Fields(".ssh/authorized_keys* .ssh/rc .bashrc .zshenv") {
		s.paths = append(s.paths, path.Join(r.Account.HomeDir, name))
	}
	return s
}

// changesAccount reports whether a turn changes the account, one of its groups, or a directory whose mode sshd checks.
func (r Run) changesAccount(t *port.Turn) bool {
	switch t.Sort {
	case port.UserSort:
		return t.Resource == r.Account.Username
	case port.GroupSort:
		group, groupErr := user.LookupGroup(t.Resource)
		own, ownErr := r.Account.GroupIds()
		return groupErr == nil && (ownErr != nil || slices.Contains(own, group.Gid))
	}
	return t.Resource == r.Account.HomeDir || t.Resource == path.Join(r.Account.HomeDir, ".ssh")
}

func (s subsystem) isChangedBy(t *port.Turn) bool {
	switch {
	case t.Sort == port.UnitSort:
		return s.hasUnit(t.Resource)
	case t.Sort == port.PackageSort:
		return matchesAny(s.packages, t.Resource)
	case routingKey().MatchString(string(t.Step.Glyphs[0].Key)):
		return s.name == "the network"
	}
	part := t.Step.Glyphs[0]
	changesPath := s.hasPath(t.Resource) || slices.ContainsFunc(t.Touches, s.hasPath)
	return changesPath || s.isNamedBy(part.New) || s.isNamedBy(part.Old)
}

func (s subsystem) hasPath(file string) bool {
	if !path.IsAbs(file) || isAtOrBeneath(clientFiles, file) {
		return false
	}
	if match := unitFile().FindStringSubmatch(file); match != nil {
		return s.hasUnit(match[1])
	}
	return isAtOrBeneath(s.paths, file)
}

// hasUnit ignores a unit's instance and its suffix.
func (s subsystem) hasUnit(unit string) bool {
	if end := strings.IndexAny(unit, "@."); end >= 0 {
		unit = unit[:end]
	}
	return matchesAny(s.units, unit)
}

// isNamedBy reports whether the command lines of a glyph, which may be nil, name a program, a file or a unit of the subsystem.
func (s subsystem) isNamedBy(g *scrolls.Glyph) bool {
	if g == nil {
		return false
	}
	var lines []string
	for _, argument := range []string{"run", "undo"} {
		lines = append(append(lines, port.Str(g.Attrs, argument)), port.Strings(g.Attrs, argument)...)
	}
	words := commandWord().FindAllString(strings.Join(lines, " "), -1)
	controlsUnits := slices.ContainsFunc(words, func(word string) bool { return path.Base(word) == "systemctl" || word == "service" })
	return slices.ContainsFunc(words, func(word string) bool {
		isControlledUnit := controlsUnits && s.hasUnit(word)
		return isControlledUnit || matchesAny(s.programs, path.Base(word)) || s.hasPath(word)
	})
}

func isAtOrBeneath(patterns []string, file string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		top := file
		for strings.Count(top, "/") > strings.Count(pattern, "/") {
			top = top[:strings.LastIndexByte(top, '/')]
		}
		return matchesAny([]string{pattern}, top)
	})
}

func matchesAny(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		isMatch, _ := path.Match(pattern, name) // a bad pattern matches nothing
		return isMatch
	})
}

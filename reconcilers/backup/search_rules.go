package backup

import (
	"path"
	"slices"
	"strings"
	"sync"

	"golem/internal/pattern"
	"golem/reconcilers/data/files"
	"golem/reconcilers/host"
	"golem/reconcilers/undo/changeset"
)

// systemNames lists, by directory, patterns for the entries that a new host makes anew. "~" stands for each home.
var systemNames = sync.OnceValue(func() map[string][]string {
	table := map[string][]string{}
	for dir, names := range map[string]string{
		"/":          "bin boot dev efi etc lib lib32 lib64 libx32 nix proc run sbin snap sys tmp",
		"/usr":       "bin games include lib lib32 lib64 libexec sbin src",
		"/usr/share": "doc locale man zoneinfo",
		"/usr/local": "bin etc games go include lib libexec man sbin share src",
		"/var":       "backups crash log tmp .updated",
		"/var/cache": "apt debconf golem-* man", // the other caches may hold a private key
		"/var/spool": "anacron cron cups exim4 postfix rsyslog squid",
		"/var/lib": `acme-challenge amazon apache2 apport apt apt-listchanges aspell chrony clamav cloud cni command-not-found containerd dbus dhcp
			dhcpcd dictionaries-common dkms dpkg emacsen-common exim4 fail2ban fwupd gems ghostscript golem golem-* google grub ieee-data
			initramfs-tools ispell landscape lastlog letsencrypt locales logrotate man-db misc mlocate nfs nginx NetworkManager ntp ntpsec
			os-prober PackageKit pam php plocate plymouth polkit-1 postfix python sgml-base shells.state shim-signed smartmontools snapd sudo
			systemd ubuntu-* ucf udisks2 unattended-upgrades update-* usbutils vim waagent wtmpdb xml-core`,
		"/var/lib/private":    "systemd",
		"/var/lib/postgresql": ".*",
		"/var/www/html":       "index.nginx-debian.html",
		"~":                   ".ansible .cargo .config .docker .gnupg .npm .nvm .oh-my-zsh .pyenv .rustup .ssh .vim .vscode-server",
		"~/.local":            "bin lib pipx state",
		"~/.local/share":      "fish nano nvim pipx systemd Trash",
		"~/go":                "bin pkg",
	} {
		table[dir] = strings.Fields(names)
	}
	return table
})

// containerStorage matches the storage of docker and podman, of which only the volumes are data.
var containerStorage = pattern.Of(`^(?:/var/lib|.*/\.local/share)/(?:docker|containers/storage|containers)/(.*)`)

var volumeData = pattern.Of(`^(?:storage|volumes|volumes/[^/]+|volumes/[^/]+/_data(?s:/.*)?)$`)

// isSystemPath reports whether a path and everything below it is no data, whatever it holds.
func isSystemPath(file string) bool {
	dir, name := host.Split(file)
	if slices.Contains([]string{".cache", "__pycache__", "node_modules", "lost+found"}, name) {
		return true
	}
	if strings.Contains(file, "/docker/") || strings.Contains(file, "/containers/") {
		if inside := containerStorage().FindStringSubmatch(file); inside != nil {
			return !volumeData().MatchString(inside[1]) || inside[1] == "volumes/metadata.db"
		}
	}
	if home := homeOf(dir); home != "" {
		dir = "~" + dir[len(home):]
	}
	return slices.ContainsFunc(systemNames()[dir], func(pattern string) bool {
		matches, _ := path.Match(pattern, name) // the table's patterns are valid
		return matches
	})
}

// homeOf returns the home directory that has a path, or "".
func homeOf(file string) string {
	if changeset.Within(file, "/root") {
		return "/root"
	}
	if rest, isInHomes := strings.CutPrefix(file, "/home/"); isInHomes {
		user, _, _ := strings.Cut(rest, "/")
		return "/home/" + user
	}
	return ""
}

// isNoData reports whether a single file is a setting, a note, a scroll, golem itself, or the output of a package's script.
func isNoData(e files.Entry) bool {
	const largestNote = 64 << 10
	dir := path.Dir(e.Path)
	switch {
	case dir == homeOf(dir) && strings.HasPrefix(e.Name, "."), path.Ext(e.Name) == ".hcl":
		return true
	case strings.HasPrefix(e.Name, "golem") && e.Mode()&0o100 != 0:
		return true
	case dir == "/root", dir == "/":
		return e.Size() <= largestNote
	}
	return e.Stat.Uid == 0 && host.Beneath(e.Path, "/usr/share")
}

// isCacheOrRepository recognizes a tagged cache, and a repository of restic, like this host's earlier one.
func isCacheOrRepository(dir files.Entry) bool {
	isRepository := dirHas(dir, "snapshots") && dirHas(dir, "keys") && dirHas(dir, "config")
	return !isShared(dir.Path) && (isRepository || dirHas(dir, "CACHEDIR.TAG"))
}

// hasScroll recognizes the directory of an inventory, or of a scroll that this host has not applied. Other programs have
// files in HCL too, so only the usual names count.
func hasScroll(dir files.Entry) bool {
	return dirHas(dir, "main.hcl") || dirHas(dir, "scroll.hcl") || dirHas(dir, "golem.hosts.hcl")
}

func dirHas(dir files.Entry, name string) bool {
	return exists(host.ProcPath(dir.Dir, dir.Name) + "/" + name)
}

// isShared reports whether a directory has the data of unrelated programs, so that each entry is named by itself.
func isShared(dir string) bool {
	return host.Protected[dir] || slices.Contains([]string{"/var/www", "/var/opt", "/var/local", "/var/snap", "/var/lib/private"}, dir)
}

var inVolume = pattern.Of(`^.*?/volumes/[^/]+/_data/`)

// placeOf returns the path by which the search names a file's data, like /var/lib/redis.
func placeOf(file string) string {
	if volume := inVolume().FindString(file); volume != "" {
		return path.Clean(volume)
	}
	for _, dir := range slices.Backward(host.Ancestors(file)) {
		if !isShared(dir) {
			return dir
		}
	}
	if dir := path.Dir(file); slices.Contains([]string{"/srv", "/var/www", "/mnt", "/opt", "/root"}, dir) {
		return dir // unlike /var/lib, these can be saved whole
	}
	return file
}

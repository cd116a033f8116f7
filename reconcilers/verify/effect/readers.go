package effect

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/servers"
	"golem/reconcilers/system/systemd"
)

var (
	// readAtEachUse matches the files that need no reload, even if a service's command line names them.
	readAtEachUse = pattern.Of(`^/etc/((ana)?cron(tab|\..*)|hosts(\.allow|\.deny)?|resolv\.conf|passwd|group|shadow|` +
		`issue(\.net)?|motd|localtime|at\.\w+|ftpusers|vsftpd\.\w*list|aliases|` +
		`(apt|pam\.d|sudoers\.d|security|logrotate\.d|profile\.d|init\.d|dbus-1|polkit-1|udev)/.*)$`)
	// notServerSettings matches the files beside a server's settings that belong to clients, are data, or are backups.
	notServerSettings = pattern.Of(`(?i)(passwd|htdigest|htaccess|readme|banner)[^/]*$|` +
		`(~|\.(html?|md|bak|old|orig|disabled|example|sample|dpkg-\w+|sh))$|^/etc/[^/]+\.txt$|` +
		`^/etc/(ssl|letsencrypt|network|ufw/applications\.d|docker/certs\.d|apparmor\.d|vsftpd[^/]*)/|` +
		`^/etc/(ldap/ldap\.conf|snmp/snmp\.conf|mysql/.*(debian|client|dump)[^/]*|dovecot/users|redis/sentinel\.conf|` +
		`prometheus/.*(targets|file_sd).*)$`)
	// systemdSettings matches the settings of systemd's own daemons.
	systemdSettings = pattern.Of(`^/etc/systemd/(\w+d)\.conf($|\.d/)`)
)

// onlySettings lists the only server settings in some directories. The other files there are for clients, or need no reload.
var onlySettings = map[string][]string{
	"/etc/ssh":     {"sshd_config"},
	"/etc/postfix": {"main.cf", "master.cf"},
	"/etc/docker":  {"daemon.json"},
}

// isAmongOnlySettings reports whether onlySettings has a file, or says nothing about the file's directory.
func isAmongOnlySettings(file string) bool {
	top := topOf(file)
	isListed := func(name string) bool { return file == top+"/"+name || host.Beneath(file, top+"/"+name+".d") }
	return onlySettings[top] == nil || slices.ContainsFunc(onlySettings[top], isListed)
}

// A reader is a service that loads a file only when it is reloaded or restarted.
type reader struct {
	*service
	needs string
	// isGuess is true if the service was inferred from the file's location, because no unit names the file. If several
	// services are guessed, reloading any of them counts as loading the file.
	isGuess bool
	// isCertain is true if the service's unit, its settings or its package show that it reads the file.
	isCertain bool
}

// A readerIndex finds the services that read a configuration file. It covers those that were active when it was built.
type readerIndex struct {
	host      *host.Host
	services  []*service
	sockets   []string                 // the active socket units; nil until needed
	packages  []dpkg.Source            // nil until needed
	mentions  []mention                // of certificates; nil until needed
	named     []mention                // of all absolute paths; nil until needed
	trees     map[string]*settingsTree // by unit; each is read when it is needed
	byPackage map[string][]*service    // maps a path like /etc/nginx to the services of the package that owns it
}

func newReaderIndex(h *host.Host, units []string) *readerIndex {
	return &readerIndex{host: h, services: listServices(h, units), trees: map[string]*settingsTree{}, byPackage: map[string][]*service{}}
}

func (x *readerIndex) filter(keep func(*service) bool) []*service {
	return slices.DeleteFunc(slices.Clone(x.services), func(s *service) bool { return !keep(s) })
}

// readersOf returns the services whose units or settings name a file. If there are none, it guesses from the file's directory.
func (x *readerIndex) readersOf(file string) (all []reader) {
	if readAtEachUse().MatchString(file) {
		return nil
	}
	subsystem := subsystemOf(file)
	for _, s := range x.services {
		switch {
		case s.hasUnitFile(file) || slices.ContainsFunc(s.environmentFiles(), matcherOf(file)):
			if s.hasProcess {
				all = append(all, reader{service: s, needs: restart, isCertain: true})
			}
		case slices.Contains(s.arguments, file), subsystem == nil && x.loads(s, file):
			all = append(all, reader{service: s, needs: s.actionFor(file), isCertain: true})
		}
	}
	if subsystem != nil && len(all) == 0 {
		return subsystem.readers(x)
	}
	if len(all) > 0 || !host.Beneath(file, "/etc") || !x.mayBeSettings(file) {
		return all
	}
	guesses := x.guessReaders(file)
	anyHasProcess := slices.ContainsFunc(guesses, func(s *service) bool { return s.hasProcess })
	for _, s := range guesses {
		mayRead := s.hasProcess || (!anyHasProcess && !s.isUmbrella())
		if mayRead && !x.settingsOf(s).rulesOut(file) {
			all = append(all, reader{service: s, needs: s.actionFor(file), isGuess: true, isCertain: s.hasProcess && x.isMainSettings(s, file)})
		}
	}
	return all
}

// loads reports whether a file is among the settings that a service loads.
func (x *readerIndex) loads(s *service, file string) bool {
	hasSettings := len(s.arguments) > 0 || servers.OfUnit(s.ID).Settings != ""
	mayLoad := hasSettings && !s.isUmbrella() && s.mayRead(file)
	return mayLoad && x.settingsOf(s).has(file)
}

// isUmbrella reports whether the service only stands for its instances, as postgresql does.
func (s *service) isUmbrella() bool { return path.Base(s.Value("ExecStart")) == "true" }

// actionFor returns the action by which the service loads a file of its settings.
func (s *service) actionFor(file string) string {
	if s.canReload() && !host.Beneath(file, "/etc/default") && servers.OfUnit(s.ID).Load.Reach != servers.NoSettings {
		return reload
	}
	return restart
}

// mainSettings captures the name in a path like /etc/NAME.conf or /etc/NAME/NAME.yml.
var mainSettings = pattern.Of(`^/etc/(?:[^/]+/)?([^/]+)\.(?:conf|cfg|ini|ya?ml|toml|json)$`)

// isMainSettings reports whether a file is, by its name, the main settings of a package's service or of one of systemd's daemons.
func (x *readerIndex) isMainSettings(s *service, file string) bool {
	name := mainSettings().FindStringSubmatch(file)
	isDaemonsFile := systemdSettings().MatchString(file) && path.Ext(file) == ".conf"
	isNamedLikeService := name != nil && s.hasName(name[1])
	return isDaemonsFile || (isNamedLikeService && x.isOwnFile(s.ID, file))
}

// isOwnFile reports whether a unit's command line names a file, or the unit comes with the package that owns the file's directory.
// The name of a unit alone does not show which program the unit runs.
func (x *readerIndex) isOwnFile(unit, file string) bool {
	namesFile := func(s *service) bool { return s.ID == unit && slices.Contains(s.arguments, file) }
	isUnit := func(s *service) bool { return s.ID == unit }
	return slices.ContainsFunc(x.services, namesFile) || (host.Beneath(file, "/etc") && slices.ContainsFunc(x.ofPackage(topOf(file)), isUnit))
}

// ofPackage returns the result of servicesOfPackage for a path, and caches that result.
func (x *readerIndex) ofPackage(top string) []*service {
	if _, isKnown := x.byPackage[top]; !isKnown {
		x.byPackage[top] = x.servicesOfPackage(top)
	}
	return x.byPackage[top]
}

func matcherOf(file string) func(pattern string) bool {
	return func(pattern string) bool {
		matches, _ := path.Match(pattern, file) // a bad pattern matches nothing
		return matches
	}
}

// hasUnitFile reports whether a path is, or would be, the service's unit file or one of its drop-ins.
func (s *service) hasUnitFile(file string) bool {
	name, isInDir := strings.CutPrefix(file, systemd.Dir+"/")
	if !isInDir {
		return file == s.File
	}
	if path.Ext(name) == ".conf" {
		name = strings.TrimSuffix(path.Dir(name), ".d")
		if slices.Contains(s.Aliases, name) {
			return true
		}
	}
	return name == s.ID || name == systemd.TemplateOf(s.ID)
}

// topOf shortens a path to its first component below /etc or /etc/default: /etc/nginx for /etc/nginx/conf.d/a.conf.
func topOf(file string) string {
	for host.Beneath(file, "/etc") && path.Dir(file) != "/etc" && path.Dir(file) != "/etc/default" {
		file = path.Dir(file)
	}
	return file
}

// mayBeSettings reports whether a file that no unit names may be part of a server's configuration.
func (x *readerIndex) mayBeSettings(file string) bool {
	top := topOf(file)
	if onlySettings[top] != nil {
		return isAmongOnlySettings(file)
	}
	if top == "/etc/systemd" {
		return systemdSettings().MatchString(file)
	}
	if dir, isAvailable := strings.CutSuffix(path.Dir(file), "-available"); isAvailable {
		root := rootfs.Root(x.host.Root)
		return slices.ContainsFunc(root.Glob(dir+"-enabled/*"), func(link string) bool { return root.Link(link) == file })
	}
	return !notServerSettings().MatchString(file)
}

// guessReaders guesses which services read a file. It tries services named like the path (nginx for /etc/nginx/x),
// then those whose command line points into its directory, then those of the package that owns the directory.
func (x *readerIndex) guessReaders(file string) []*service {
	top := topOf(file)
	stem, _, _ := strings.Cut(path.Base(top), ".")
	second, _, _ := strings.Cut(strings.TrimPrefix(file, top+"/"), ".")
	names := []string{stem + "-" + second, stem} // /etc/prometheus/alertmanager.yml is prometheus-alertmanager's
	if parts := strings.Split(file, "/"); top == "/etc/php" && len(parts) > 5 {
		names = []string{parts[4]} // /etc/php/8.2/apache2
	}
	for _, name := range names {
		if found := x.filter(func(s *service) bool { return s.hasName(name) && s.mayRead(file) }); len(found) > 0 {
			return found
		}
	}
	if found := x.filter(func(s *service) bool { return s.namesDirOf(file) }); len(found) > 0 {
		return found
	}
	return slices.DeleteFunc(slices.Clone(x.ofPackage(top)), func(s *service) bool { return !s.mayRead(file) })
}

func (s *service) hasName(name string) bool {
	own, _ := splitUnit(s.ID)
	return own == name || slices.Contains(s.Aliases, name+".service")
}

// mayRead reports whether the service could read a file. A template's instance reads only paths with the instance's name.
func (s *service) mayRead(file string) bool {
	_, instance := splitUnit(s.ID)
	words := strings.NewReplacer("/", "-", ".", "-").Replace
	return instance == "" || instance == "-" || strings.Contains(words(file)+"-", "-"+words(instance)+"-")
}

// namesDirOf reports whether the service's command line names a parent directory of the file, or a main configuration
// file that probably includes it. For a custom unit in /etc, only files in a directory like conf.d are assumed to be
// included.
func (s *service) namesDirOf(file string) bool {
	mayBeIncluded := !host.Beneath(s.File, "/etc") || path.Ext(path.Dir(file)) == ".d"
	return slices.ContainsFunc(s.arguments, func(named string) bool {
		dir := path.Dir(named)
		isBeside := dir != "/etc" && dir != "/etc/default" && host.Beneath(file, dir)
		isIncluded := isBeside && mayBeIncluded && s.mayRead(file)
		return host.Beneath(file, named) || isIncluded
	})
}

// basePackages are source packages whose files in /etc have nothing to do with their services.
var basePackages = []string{"systemd", "glibc", "util-linux", "e2fsprogs", "lvm2", "krb5"}

// servicesOfPackage returns the services of the one source package that owns a file or directory directly in /etc.
func (x *readerIndex) servicesOfPackage(top string) []*service {
	if x.packages == nil {
		x.packages, _ = dpkg.ReadSources(x.host) // without dpkg, no package owns the file
	}
	isInTop := func(file string) bool { return file == top || (path.Dir(file) == top && path.Ext(top) != ".d") }
	owners := slices.DeleteFunc(slices.Clone(x.packages), func(p dpkg.Source) bool {
		return "/etc/"+p.Name != top && !slices.ContainsFunc(p.Conffiles, isInTop)
	})
	if len(owners) != 1 || slices.Contains(basePackages, owners[0].Name) {
		return nil
	}
	ships := map[string]bool{}
	for _, info := range owners[0].Packages {
		paths, _ := info.Paths(x.host) // an unreadable list names no unit
		for _, p := range paths {
			ships[strings.TrimPrefix(p, "/usr")] = true
		}
	}
	return x.filter(func(s *service) bool {
		return s.hasProcess && ships[strings.TrimPrefix(cmp.Or(s.Value("SourcePath"), s.File), "/usr")]
	})
}

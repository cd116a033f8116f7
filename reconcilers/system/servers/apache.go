package servers

import (
	"cmp"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host/proc"
	"golem/reconcilers/system/settle"
)

var apache = &Server{
	Name: "Apache", Units: "apache2", Settings: "/etc/apache2/apache2.conf /etc/php/*/apache2/php.ini /etc/php/*/apache2/conf.d/*.ini",
	Load: Load{
		Unasked: Reload, Syntax: lineSyntax{comments: "#", signs: " ", scopeAfter: apacheSectionAfter}.read,
		Starts: []Start{
			{What: "another MPM", Find: apacheOtherMPM, BreaksReload: true},
			// open_listeners in listen.c binds the new sockets before it closes the old ones, and Apache exits if that fails.
			{What: "a port that moves between all addresses and one", BreaksReload: true, Find: func(c *Change) ([]Setting, error) {
				return apacheListeners(c.Before).blocking(apacheListeners(c.After)), nil
			}},
			// apachectl looks for the running server in the new file.
			{What: "`PidFile`", Names: "pidfile", BreaksReload: true},
			{What: "`ServerLimit`, `ThreadLimit`", Find: apacheChangedLimits},
			// Only make_sock in listen.c applies these, to a new socket. A graceful restart also keeps the scoreboard and its buckets.
			{
				What:  "the options of its sockets",
				Names: "listenbacklog sendbuffersize receivebuffersize acceptfilter listencoresbucketsratio scoreboardfile",
			},
			// The running server reads its settings again, with the environment and the limits of its start.
			{What: "`envvars`", Files: "/etc/apache2/envvars"},
		},
		Costs: []Cost{{
			Loss: "forgets the changes made in the balancer manager", While: "`balancer-manager` is on without `BalancerPersist`",
			Cure: `"BalancerPersist On"`,
			Applies: func(c *Change) (bool, error) {
				isManager := func(s Setting) bool { return strings.Contains(s.Value, "balancer-manager") }
				if !slices.ContainsFunc(c.Before.Named("sethandler"), isManager) {
					return false, nil
				}
				persist, isSet := c.Running("balancerpersist")
				return !isSet || !strings.EqualFold(persist.Value, "on"), nil
			},
		}},
	},
	AtRest: settle.Server{Program: "apache2", HasWorkers: true, Main: settle.Wait{Call: settle.Select}, Workers: settle.Wait{Call: settle.Read}},
	Tests: []ConfigTest{{
		Name: "apache", Command: "/usr/sbin/apache2ctl -t", Unit: "apache2.service", Reads: "/etc/apache2",
		Creates: "/run/apache2 /run/apache2/socks /run/lock/apache2",
	}},
	ProgramPackages: "apache2", Processes: "apache2 httpd",
	Caches: func(p proc.Process) bool { return strings.Contains(p.Read("maps"), "/mod_cache.so") },
}

var _ = Add(apache)

// apacheSectionAfter is a scopeAfter for sections like <Directory /srv>. A section's name has no slashes in the scope.
func apacheSectionAfter(scope, line string) (next string, isHeading bool) {
	switch {
	case strings.HasPrefix(line, "</"):
		return scope[:max(0, strings.LastIndex(scope, "/"))], true
	case strings.HasPrefix(line, "<"):
		return strings.TrimPrefix(scope+"/"+strings.ReplaceAll(strings.Trim(line, "<>"), "/", `\`), "/"), true
	}
	return scope, false
}

// mpmName captures the MPM in the name of a module or its file. mpm_itk is no MPM, but a module on top of prefork.
var mpmName = pattern.Of(`mpm_(event|worker|prefork)`)

func mpmIn(text string) string { return strings.TrimPrefix(mpmName().FindString(text), "mpm_") }

// apacheMPM returns the MPM that some settings load, or "".
func apacheMPM(all Settings) (mpm string, line Setting) {
	for _, s := range all {
		if strings.EqualFold(s.Name, "LoadModule") && mpmIn(s.Value) != "" {
			mpm, line = mpmIn(s.Value), s
		}
	}
	return mpm, line
}

// apacheOtherMPM finds the change on which Apache exits with "The MPM cannot be changed during restart" (mpm_common.c). The mapped
// module counts before the files, since an undo may have changed those without a restart.
func apacheOtherMPM(c *Change) ([]Setting, error) {
	running, old := apacheMPM(c.Before)
	for _, p := range c.Processes {
		if mapped := mpmIn(p.Read("maps")); mapped != "" {
			running = mapped
			break
		}
	}
	if wanted, line := apacheMPM(c.After); wanted != "" && running != "" && wanted != running {
		return []Setting{line, cmp.Or(old, line)}, nil
	}
	return nil, nil
}

// apacheChangedLimits finds the changes that check_config of each MPM ignores as "not allowed during restart". A line that
// only spells out the default, or that is for another MPM, changes nothing.
func apacheChangedLimits(c *Change) (changed []Setting, _ error) {
	mpm, _ := apacheMPM(c.After)
	defaults := Settings{{Name: "serverlimit", Value: "16"}, {Name: "threadlimit", Value: "64"}}
	if mpm == "prefork" {
		defaults = Settings{{Name: "serverlimit", Value: "256"}}
	}
	isForOtherMPM := func(s Setting) bool {
		named := mpmIn(s.Scope)
		return named != "" && mpm != "" && (named != mpm) != strings.Contains(s.Scope, "!")
	}
	for _, fallback := range defaults {
		old, _ := slices.DeleteFunc(c.Before.Named(fallback.Name), isForOtherMPM).Last(fallback.Name)
		now, _ := slices.DeleteFunc(c.After.Named(fallback.Name), isForOtherMPM).Last(fallback.Name)
		if cmp.Or(old.Value, fallback.Value) != cmp.Or(now.Value, fallback.Value) {
			changed = append(changed, cmp.Or(now, old), cmp.Or(old, now))
		}
	}
	return changed, nil
}

// apacheListeners returns the sockets of the `Listen` lines.
func apacheListeners(all Settings) tcpListeners {
	listeners := tcpListeners{}
	for _, s := range all.Named("listen") {
		if words := s.Words(); len(words) > 0 {
			listeners[parseTCPAddress(strings.TrimPrefix(words[0], "*:"))] = s
		}
	}
	return listeners
}

package servers

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"golem/reconcilers/system/settle"
)

// phpCure names two lines, since only their combination lets each request finish.
const phpCure = `process_control_timeout = 30s" and each pool with "request_terminate_timeout = 30s`

var _ = add(&Server{
	Name: "PHP-FPM", Units: "php*-fpm",
	Settings:             "/etc/php/VERSION/fpm/php-fpm.conf /etc/php/VERSION/fpm/php.ini /etc/php/VERSION/fpm/conf.d/*.ini",
	HasSemicolonComments: true,
	// On a reload the main process executes itself again, so it loads all but what a process inherits.
	Load: Load{
		Unasked: Reload, Syntax: lineSyntax{comments: ";", trailing: ";", signs: "=", scopeAfter: sectionAfter}.read,
		Starts: []Start{
			// fpm_sockets_init_main binds the new sockets before it closes the old ones, and PHP-FPM exits if that fails.
			{What: "a port that moves between all addresses and one", BreaksReload: true, Find: func(c *Change) ([]Setting, error) {
				return phpListeners(c.Before).blocking(phpListeners(c.After)), nil
			}},
			{What: "the owner, mode and backlog of an open socket", Find: func(c *Change) ([]Setting, error) {
				return phpSockets(c.Before).staleOptions(phpSockets(c.After)), nil
			}},
			{What: "another value of a global limit", Find: phpChangedLimits, BreaksReload: true},
			{What: "the removal of a global limit or priority", Find: func(c *Change) ([]Setting, error) {
				return c.Removed("global:rlimit_files global:rlimit_core global:process.priority"), nil
			}},
		},
		// fpm_pctl_action_next waits for the workers until process_control_timeout is over, and then kills them. New requests wait
		// in the socket's queue meanwhile. max_execution_time does not bound a request, since it counts only processor time.
		Costs: []Cost{{
			Loss: "ends every running request", While: "`process_control_timeout` is 0", Cure: phpCure,
			Applies: func(c *Change) (bool, error) { return phpRunningTime(c, "global:process_control_timeout") == 0, nil },
		}, {
			Loss: "ends long requests", While: "a pool has no `request_terminate_timeout` within `process_control_timeout`", Cure: phpCure,
			Applies: func(c *Change) (bool, error) {
				patience := phpRunningTime(c, "global:process_control_timeout")
				return slices.ContainsFunc(c.Before.Named("listen"), func(pool Setting) bool {
					longest := phpRunningTime(c, folded(pool.Scope)+":request_terminate_timeout")
					return longest == 0 || longest > patience
				}), nil
			},
		}},
	},
	AtRest: settle.Server{Program: "php-fpm*", Main: settle.Wait{Call: settle.Epoll}, Workers: settle.Wait{Call: settle.Accept}},
})

// phpRunningTime returns a time with which the server certainly runs, or 0. fpm_conf_set_time has the units.
func phpRunningTime(c *Change, name string) time.Duration {
	s, isSet := c.Running(name)
	value := strings.Trim(s.Value, `"'`)
	digits := strings.TrimRight(value, "smhd")
	count, err := strconv.Atoi(digits)
	if !isSet || err != nil {
		return 0
	}
	units := map[string]time.Duration{"": time.Second, "s": time.Second, "m": time.Minute, "h": time.Hour, "d": 24 * time.Hour}
	return time.Duration(count) * units[value[len(digits):]]
}

// phpAddress returns the address in a pool's `listen`.
func phpAddress(listen Setting) string {
	return strings.ReplaceAll(strings.Trim(listen.Value, `"'`), "$pool", listen.Scope)
}

func phpListeners(all Settings) tcpListeners {
	listeners := tcpListeners{}
	for _, s := range all.Named("listen") {
		if strings.Contains(s.Value, "/") {
			continue
		}
		address := parseTCPAddress(phpAddress(s))
		if address.host == anyIPv6Host { // it takes IPv4 too, and is the socket of a bare port
			address.host = anyHost
		}
		listeners[address] = s
	}
	return listeners
}

// phpSockets returns the pools' sockets, with the settings that only fpm_sockets_new_listening_socket applies.
func phpSockets(all Settings) heldOpen {
	sockets, options := heldOpen{}, all.Named("listen.*")
	for _, listen := range all.Named("listen") {
		defaults := Settings{{Name: "listen.backlog"}}
		if strings.Contains(listen.Value, "/") {
			defaults = append(defaults, Setting{Name: "listen.mode", Value: "0660"},
				Setting{Name: "listen.owner"}, Setting{Name: "listen.group"}, Setting{Name: "listen.acl_users"}, Setting{Name: "listen.acl_groups"})
		}
		address := phpAddress(listen)
		sockets[address] = nil
		for _, fallback := range defaults {
			s, isSet := options.Last(folded(listen.Scope) + ":" + fallback.Name)
			if s.Value = strings.Trim(s.Value, `"'`); isSet && s.Value != fallback.Value {
				sockets[address] = append(sockets[address], s)
			}
		}
	}
	return sockets
}

// phpChangedLimits returns the limits of the main process that get another value. fpm_unix_init_main also lowers the hard limit, and
// PHP-FPM exits if it may not raise that again, as in a container.
func phpChangedLimits(c *Change) (changed []Setting, _ error) {
	for _, name := range []string{"global:rlimit_files", "global:rlimit_core"} {
		old, wasSet := c.Before.Last(name)
		if now, isSet := c.After.Last(name); wasSet && isSet && now.Value != old.Value {
			changed = append(changed, now)
		}
	}
	return changed, nil
}

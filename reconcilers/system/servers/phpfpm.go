package servers

import (
	"strings"

	"golem/reconcilers/system/settle"
)

var phpFPM = &Server{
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
		// fpm_pctl_action_next waits for the workers until process_control_timeout is over, and then kills those that still run. New
		// requests wait in the socket's queue meanwhile.
		Costs: []Cost{{
			Loss: "ends every running request", While: "`process_control_timeout` is 0",
			Cure: `"process_control_timeout = 30s" in the section [global] of php-fpm.conf`,
			Applies: func(c *Change) (bool, error) {
				timeout, isSet := c.Running("global:process_control_timeout")
				return !isSet || strings.Trim(timeout.Value, `"'0smhd`) == "", nil
			},
		}},
	},
	AtRest: settle.Server{Program: "php-fpm*", Main: settle.Wait{Call: settle.Epoll}, Workers: settle.Wait{Call: settle.Accept}},
	Tests: []ConfigTest{{
		Name: "php-fpm", Each: "/etc/php/*/fpm", Command: "/usr/sbin/php-fpm$1 --test --nodaemonize --force-stderr", Unit: "php$1-fpm.service",
		Options: "--fpm-config -y -c", Reads: "/etc/php/$1/fpm", Creates: "/var/log/php$1-fpm.log",
	}},
}

var _ = Add(phpFPM)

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

package servers

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host/proc"
	"golem/reconcilers/system/settle"
)

var nginx = &Server{
	Name: "nginx", Units: "nginx", Packages: "nginx*", Settings: "/etc/nginx/nginx.conf",
	Load: Load{
		Unasked: Reload, BlocksHangUp: true, Syntax: blockSyntax{}.read,
		Starts: []Start{
			// ngx_init_cycle binds the new sockets before it closes the old ones, and drops the whole reload if that fails.
			{What: "a port that moves between all addresses and one", BreaksReload: true, Find: func(c *Change) ([]Setting, error) {
				return nginxListeners(c.Before).blocking(nginxListeners(c.After)), nil
			}},
			{What: "a zone's key, a cache's path or `levels`", BreaksReload: true, Find: func(c *Change) ([]Setting, error) {
				return nginxZones(c.Before).staleOptions(nginxZones(c.After)), nil
			}},
			{What: "`ipv6only`, and the removal of a socket's option", Find: nginxStaleSocketOptions},
		},
		Costs: []Cost{{
			Loss: "ends long requests and WebSockets", While: "`worker_shutdown_timeout` is set",
			Applies: func(c *Change) (bool, error) {
				timeout, _ := c.Before.Last("worker_shutdown_timeout")
				return strings.Trim(timeout.Value, `"'0mshd`) != "", nil
			},
		}, {
			// The old and the new workers read from the same UDP sockets, so a packet may reach a worker that lacks its connection.
			Loss: "ends HTTP/3 connections", While: "a `listen` has `quic`",
			Applies: func(c *Change) (bool, error) {
				return slices.ContainsFunc(c.Before, func(s Setting) bool { return s.Name == "listen" && slices.Contains(s.Words(), "quic") }), nil
			},
		}},
	},
	Log:    Log{Refuses: pattern.Of(`\[emerg\] .*((bind|listen|open|socket)\(\)|while previously|cannot|could not|not found|zone| in /)`)},
	AtRest: settle.Server{Program: "nginx", HasWorkers: true, ReplacesWorkers: true},
	Tests: []ConfigTest{{
		Name: "nginx", Command: "/usr/sbin/nginx -t -q", Unit: "nginx.service", Options: "-c -p -g", Reads: "/etc/nginx",
		Creates: "/run/nginx.pid /var/log/nginx/access.log /var/log/nginx/error.log /var/cache/nginx/* " +
			"/var/lib/nginx/body /var/lib/nginx/fastcgi /var/lib/nginx/proxy /var/lib/nginx/scgi /var/lib/nginx/uwsgi",
	}},
	ProgramPackages: "nginx", Processes: "nginx openresty",
	Caches: func(p proc.Process) bool { return strings.Contains(p.Read("cmdline"), "cache manager") },
}

var _ = Add(nginx)

// nginxListen returns the address and the options of a `listen` for TCP.
func nginxListen(s Setting) (address tcpAddress, options []string, isTCP bool) {
	if s.Name != "listen" {
		return address, nil, false
	}
	words := s.Words()
	if len(words) == 0 || strings.HasPrefix(words[0], "unix:") {
		return address, nil, false
	}
	address = parseTCPAddress(words[0])
	if address.host == anyHost || address.host == "*" {
		address.host = anyIPv4Host
	}
	address.port = cmp.Or(address.port, "80")
	return address, words[1:], !slices.Contains(words, "udp") && !slices.Contains(words, "quic")
}

// nginxListeners returns the sockets that nginx opens. One for all addresses also serves each `listen` for a single address.
func nginxListeners(all Settings) tcpListeners {
	listeners := tcpListeners{}
	var portless *Setting // the latest server, until it has a `listen`
	useDefaultPort := func() {
		if portless != nil {
			listeners[tcpAddress{anyIPv4Host, "80"}] = Setting{Name: "listen", File: portless.File, Target: portless.Target}
		}
	}
	for i, s := range all {
		if s.Name == "server" && s.Value == "" {
			useDefaultPort()
			portless = &all[i]
		} else if s.Name == "listen" {
			portless = nil
		}
		if address, options, isTCP := nginxListen(s); isTCP {
			if address.host == anyIPv6Host && slices.Contains(options, "ipv6only=off") {
				address.host = anyHost
			}
			listeners[address] = s
		}
	}
	useDefaultPort()
	for _, wildcard := range slices.Collect(maps.Keys(listeners)) {
		if wildcard.covers(wildcard) {
			maps.DeleteFunc(listeners, func(a tcpAddress, _ Setting) bool { return a != wildcard && wildcard.covers(a) })
		}
	}
	return listeners
}

// nginxStaleSocketOptions returns each `listen` with an option that an inherited socket keeps or lacks.
// ngx_configure_listening_sockets sets the options that are written, and resets none. Only a new socket gets ipv6only.
func nginxStaleSocketOptions(c *Change) (stale []Setting, _ error) {
	before, after := nginxSocketOptions(c.Before), nginxSocketOptions(c.After)
	for address, options := range after {
		old, isInherited := before[address]
		for name, s := range old {
			if _, stays := options[name]; !stays {
				stale = append(stale, s)
			}
		}
		_, wasDual := old["ipv6only"]
		if s, isDual := options["ipv6only"]; isInherited && isDual && !wasDual {
			stale = append(stale, s)
		}
	}
	return stale, nil
}

// nginxSocketOptions returns the lasting options of each address, with the `listen` that sets them.
func nginxSocketOptions(all Settings) map[tcpAddress]map[string]Setting {
	sockets := map[tcpAddress]map[string]Setting{}
	for _, s := range all {
		address, options, isTCP := nginxListen(s)
		if isTCP && sockets[address] == nil {
			sockets[address] = map[string]Setting{}
		}
		for _, option := range options {
			name, _, _ := strings.Cut(option, "=")
			isLasting := slices.Contains([]string{"rcvbuf", "sndbuf", "so_keepalive", "fastopen", "reuseport", "ipv6only"}, name)
			if isTCP && isLasting && option != "ipv6only=on" {
				sockets[address][name] = s
			}
		}
	}
	return sockets
}

// nginxZones returns the shared zones by their name and size, each with the parts that a reload refuses to change: see "previously" in
// ngx_http_limit_req_module.c, ngx_http_limit_conn_module.c and ngx_http_file_cache.c. A zone with another size is a new one.
func nginxZones(all Settings) heldOpen {
	zones := heldOpen{}
	for _, s := range all {
		if s.Name != "limit_req_zone" && s.Name != "limit_conn_zone" && !strings.HasSuffix(s.Name, "_cache_path") {
			continue
		}
		zone, fixed := "", []string(nil)
		for _, word := range s.Words() {
			switch name, value, isOption := strings.Cut(word, "="); {
			case name == "zone", name == "keys_zone":
				zone = strings.ToLower(value)
			case name == "levels", !isOption:
				fixed = append(fixed, word)
			}
		}
		s.Value = strings.Join(fixed, " ")
		zones[s.Name+" "+zone] = Settings{s}
	}
	return zones
}

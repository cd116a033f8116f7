package servers

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/system/settle"
)

var caddy = &Server{
	Name: "Caddy", Units: "caddy", Settings: "/etc/caddy/Caddyfile",
	Load: Load{
		Unasked: Reload, Syntax: caddySyntax,
		Starts: []Start{
			{What: "another `admin` address, and any change with `admin off`", Find: caddyUnreachableAdmin, BreaksReload: true},
			// Logging.openWriter keeps the writer of a file whose name stays.
			{What: "the rolling of an open log", Find: func(c *Change) ([]Setting, error) {
				return caddyLogs(c.Before).staleOptions(caddyLogs(c.After)), nil
			}},
			{What: "a certificate's file while it serves HTTP/3", Find: caddyStaleCertificates},
		},
		// Two losses remain without a proxy. App.Stop closes the HTTP/3 server at once. And listen_unix.go opens a second socket with
		// SO_REUSEPORT, so a connection that waits in the first one's queue is reset.
		Costs: []Cost{{
			// Handler.Cleanup closes each upgraded connection. stream_close_delay of newer versions only puts that off.
			Loss: "closes proxied WebSockets", While: "a `reverse_proxy` passes `Upgrade` on",
			Cure:    `"header_up -Upgrade" in each reverse_proxy, which disables WebSockets`,
			Applies: func(c *Change) (bool, error) { return caddyProxiesStreams(c), nil },
		}},
	},
	AtRest: settle.Server{Program: "caddy"},
	Tests: []ConfigTest{{
		// `caddy validate` finds more, but it creates keys and logs.
		Name: "caddy", Each: "/etc/caddy", Command: "/usr/bin/caddy adapt", Unit: "caddy.service", Reads: "/etc/caddy", NeedsTempDir: true,
		Options: "--config -c --adapter", Fallback: "--config /etc/caddy/Caddyfile", Unsupported: []string{".json", "--resume", "--envfile"},
		Fatal: pattern.Of(`(?m)^Error: (.*)`),
	}},
	ProgramPackages: "caddy",
}

var _ = Add(caddy)

// caddyGlobal is the scope of the global options, whose block has no head.
const caddyGlobal = "(global)"

func caddySyntax(file, text string) Settings {
	syntax := blockSyntax{endsAtNewline: true}
	for line, token := range syntax.tokens(text) {
		if token == "{" {
			lines := strings.SplitAfter(strings.TrimPrefix(text, "\ufeff"), "\n")
			lines[line-1] = caddyGlobal + " " + lines[line-1]
			text = strings.Join(lines, "")
		}
		if token != ";" {
			break
		}
	}
	return syntax.read(file, text)
}

// caddyUnreachableAdmin finds the changes that `caddy reload` cannot deliver. It sends them to the admin address of the new settings.
func caddyUnreachableAdmin(c *Change) ([]Setting, error) {
	addressIn := func(all Settings) (string, Setting) {
		s, _ := all.Last(caddyGlobal + ":admin :admin")
		address, _, _ := strings.Cut(s.Value, " ")
		return strings.Replace(cmp.Or(address, "localhost:2019"), "127.0.0.1", "localhost", 1), s
	}
	running, old := addressIn(c.Before)
	wanted, now := addressIn(c.After)
	switch {
	case running == "off":
		return []Setting{{Name: "admin off"}}, nil
	case running != wanted: // a reload would load `admin off`, but none could undo it
		return []Setting{cmp.Or(now, old)}, nil
	}
	return nil, nil
}

// caddyLogs returns the log files, with their options.
func caddyLogs(all Settings) heldOpen {
	logs := heldOpen{}
	for i, s := range all {
		if s.Name == "output" && strings.HasPrefix(s.Value, "file ") {
			if _, isOpen := logs[s.Value]; !isOpen {
				logs[s.Value] = caddyBlockOf(all, i)
			}
		}
	}
	return logs
}

// caddyBlockOf returns the settings inside the block that one of them begins.
func caddyBlockOf(all Settings, head int) Settings {
	scope := strings.TrimPrefix(all[head].Scope+"/"+all[head].Name, "/")
	rest := all[head+1:]
	if end := slices.IndexFunc(rest, func(s Setting) bool { return !strings.HasPrefix(s.Scope, scope) }); end >= 0 {
		return rest[:end]
	}
	return rest
}

// caddyProxiesStreams reports whether a proxy may have upgraded connections. FastCGI has none.
func caddyProxiesStreams(c *Change) bool {
	preventsUpgrade := func(s Setting) bool {
		line := strings.ToLower(s.Name + " " + s.Value)
		return (line == "header_up -upgrade" || line == "transport fastcgi") && c.IsLoaded(s.File)
	}
	for i, s := range c.Before {
		if s.Name == "reverse_proxy" && !slices.ContainsFunc(caddyBlockOf(c.Before, i), preventsUpgrade) {
			return true
		}
	}
	return false
}

// caddyServesHTTP3 reports whether a site has HTTPS, unless the options of all servers leave HTTP/3 out.
func caddyServesHTTP3(all Settings) bool {
	omitsHTTP3 := func(s Setting) bool {
		return s.Name == "protocols" && !slices.Contains(s.Words(), "h3")
	}
	isOff, hasException := false, false
	for i, s := range all {
		if s.Name == "servers" {
			omits := slices.ContainsFunc(caddyBlockOf(all, i), omitsHTTP3)
			isOff = isOff || (omits && s.Value == "")
			hasException = hasException || !omits
		}
	}
	return (!isOff || hasException) && slices.ContainsFunc(all, caddyAsksForHTTPS)
}

// caddyAsksForHTTPS reports whether a setting is `tls`, or the head of a site with an address that gets HTTPS by default.
func caddyAsksForHTTPS(s Setting) bool {
	isSite := s.Scope == "" && (strings.ContainsAny(s.Name, ".:{") || strings.HasPrefix(s.Name, "localhost"))
	if !isSite {
		return s.Name == "tls" && !strings.Contains(s.Scope, "transport")
	}
	return slices.ContainsFunc(strings.Fields(strings.ReplaceAll(s.Name+" "+s.Value, ",", " ")), func(text string) bool {
		address := parseTCPAddress(text)
		isPlain := strings.HasPrefix(text, "http://") || address.port == "80"
		return !isPlain && (address.host != anyHost || address.port == "443")
	})
}

// caddyStaleCertificates returns the changed files of `tls`. ListenQUIC keeps the listener of the first load, with its certificates.
func caddyStaleCertificates(c *Change) (stale []Setting, _ error) {
	if !caddyServesHTTP3(c.Before) || !caddyServesHTTP3(c.After) {
		return nil, nil
	}
	for _, s := range c.Before.Named("tls") {
		for _, file := range slices.DeleteFunc(s.Words(), func(word string) bool { return !path.IsAbs(word) }) {
			if target := c.Resolve(file); slices.Contains(c.Files, file) || slices.Contains(c.Files, target) {
				stale = append(stale, Setting{Name: s.Name, File: file, Target: target})
			}
		}
	}
	return stale, nil
}

package servers

import (
	"strings"

	"golem/internal/pattern"
)

var monit = &Server{
	Name: "Monit", Units: "monit", Settings: "/etc/monit/monitrc",
	// A reload stops the web server, saves the services' states, and parses all files anew (do_reinit in src/monit.c).
	Load: Load{
		Unasked: Reload, Syntax: monitSyntax,
		Starts: []Start{
			{What: "its pid file", Names: "set:pidfile", BreaksReload: true}, // "monit reload" looks for the daemon there
			{
				What: "its id and state files, and a removed log or TLS default", Names: "set:idfile set:statefile set:init set:fips",
				// preparse (src/p.y) does not reset these.
				Find: func(c *Change) ([]Setting, error) {
					return c.Removed("set:log set:logfile set:ssl set:tls set:daemon"), nil
				},
			},
		},
		Costs: []Cost{{
			Loss: "closes its web interface for a moment", While: "`set httpd` is in its settings",
			Applies: func(c *Change) (bool, error) { return len(c.Before.Named("set:httpd")) > 0, nil },
		}},
	},
	Log: Log{Skips: pattern.Of(`http server -- cannot bind`)},
}

var _ = Add(monit)

// monitSyntax reads the statements that begin with "set" or "check", which is their scope. Ends of lines mean nothing to Monit.
func monitSyntax(_, text string) (all Settings) {
	for number, line := range (lineSyntax{comments: "#", trailing: "#"}).lines(text) {
		for word := range strings.FieldsSeq(line) {
			switch keyword, last := strings.ToLower(word), len(all)-1; {
			case keyword == "set", keyword == "check", keyword == "include":
				all = append(all, Setting{Scope: keyword, Line: number})
			case last >= 0 && all[last].Name == "":
				all[last].Name = keyword
			case last >= 0:
				all[last].Value = strings.TrimSpace(all[last].Value + " " + word)
			}
		}
	}
	return all
}

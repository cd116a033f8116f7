package servers

import (
	"slices"
	"strconv"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/system/settle"
)

var bindSyntax = blockSyntax{hasSlashComments: true}.read

// Bind also has the directories in which golem looks for zones.
var Bind = &Server{
	Name: "BIND", Units: "named", Packages: "bind9", Settings: "/etc/bind/named.conf /etc/named.conf",
	RelativeTo: "/var/cache/bind /var/lib/bind /var/named", Loads: pattern.Of(`\bfile\s+"`), ReadsAsUser: true,
	Load: Load{
		Unasked: Reload, Syntax: bindSyntax,
		// load_configuration in bin/named/server.c reads all settings anew, apart from those under first_time. It keeps the open sockets.
		Starts: []Start{
			{What: "`querylog` and a few more", Names: "querylog responselog lock-file dnstap-output", Find: bindQueryCategory},
			{What: "the options of its sockets", Names: "reuseport tcp-listen-queue tcp-*-buffer udp-*-buffer"},
			// The unit's reload is "rndc reload", which must log in with the key that the server has.
			{What: "`rndc.key`, and any change while `controls` is empty", Files: "/etc/bind/rndc.key", Find: bindWithoutControls},
		},
		// The effects of addzone, nta, freeze, querylog, trace and serve-stale outlast a reload, as do dynamic updates.
		Costs: []Cost{
			{Loss: "undoes rndc tcp-timeouts", While: "the server's timeouts differ from its files", Applies: bindHasOtherTimeouts},
			{Loss: "undoes rndc validation", While: "the server's validation differs from its files", Applies: bindHasOtherValidation},
			{Loss: "undoes rndc delzone and modzone", While: "one of the server's zones differs from its files", Applies: bindHasOtherZones},
		},
	},
	Log:    Log{Refuses: pattern.Of(`reloading configuration failed`), Skips: pattern.Of(`not loaded due to errors|address in use`)},
	AtRest: settle.Server{Program: "named"},
	Tests: []ConfigTest{{
		Name: "bind", Each: "/usr/sbin/named", Command: "/usr/bin/named-checkconf -z", Unit: "named.service", Reads: "/etc/bind /etc/default/named",
		Server: "named", Options: "-t", OperandOptions: "-c",
		Tolerated: pattern.Of(`(?m)^(dns_\w+: .*|zone \S+: .*(?:failed: |has no|has 0|not loaded).*)`),
	}},
	ProgramPackages: "bind9",
}

var _ = Add(Bind)

// bindQueryCategory returns the logging category "queries" if a change adds or removes it, since that is the default of querylog.
func bindQueryCategory(c *Change) ([]Setting, error) {
	of := func(all Settings) Settings {
		return slices.DeleteFunc(all.Named("category"), func(s Setting) bool { return !slices.Contains(s.Words(), "queries") })
	}
	old, now := of(c.Before), of(c.After)
	if len(c.After.Named("querylog")) > 0 || (len(old) > 0) == (len(now) > 0) {
		return nil, nil
	}
	return append(old, now...), nil
}

// bindWithoutControls returns a setting that stands for each changed file, if the server runs without rndc.
func bindWithoutControls(c *Change) ([]Setting, error) {
	if len(c.Before.Named(":controls")) > 0 && len(c.Before.Named("controls:*")) == 0 {
		return []Setting{{}}, nil
	}
	return nil, nil
}

// bindTimeoutLimits has the lowest and the highest value of each timeout, from the reference manual. The server raises or lowers others.
var bindTimeoutLimits = map[string][2]int{
	"tcp-initial-timeout": {25, 1200}, "tcp-idle-timeout": {1, 1200}, "tcp-keepalive-timeout": {1, 65535}, "tcp-advertised-timeout": {0, 65535},
}

func bindHasOtherTimeouts(c *Change) (bool, error) {
	if len(c.Processes) == 0 {
		return false, nil
	}
	answer, err := c.Ask("rndc", "tcp-timeouts")
	for line := range strings.FieldsSeq(answer) {
		name, running, _ := strings.Cut(line, "=")
		limits, isKnown := bindTimeoutLimits[name]
		isFrom := func(all Settings) bool {
			s, _ := all.Last(name)
			tenths, err := strconv.Atoi(s.Value)
			if err != nil {
				tenths = 300 // the default of each
			}
			return running == strconv.Itoa(min(max(tenths, limits[0]), limits[1]))
		}
		if isKnown && !isFrom(c.Before) && !isFrom(c.After) {
			return true, nil
		}
	}
	return false, err
}

var bindValidation = pattern.Of(`validation is (enabled|disabled) \(view (.*)\)`)

func bindHasOtherValidation(c *Change) (bool, error) {
	if len(c.Processes) == 0 {
		return false, nil
	}
	answer, err := c.Ask("rndc", "validation", "status")
	for _, status := range bindValidation().FindAllStringSubmatch(answer, -1) {
		isOff, view := status[1] == "disabled", status[2]
		isFrom := func(all Settings) bool {
			all = all.Named("dnssec-validation")
			own := slices.DeleteFunc(slices.Clone(all), func(s Setting) bool { return bindViewOf(s) != view })
			if len(own) == 0 {
				own = all.Named("options:*")
			}
			agrees := func(s Setting) bool {
				return slices.Contains([]string{"no", "false", "0"}, strings.Trim(s.Value, `"`)) == isOff
			}
			// A setting without a scope is in an included file, which may belong to any view.
			return (len(own) == 0 && !isOff) || slices.ContainsFunc(append(own, all.Named(":*")...), agrees)
		}
		if view != "_bind" && !isFrom(c.Before) && !isFrom(c.After) {
			return true, nil
		}
	}
	return false, err
}

// bindViewOf returns the name of the view that a setting stands in, or "".
func bindViewOf(s Setting) string {
	outermost, _, _ := strings.Cut(s.Scope, "/")
	if words := (Setting{Value: outermost}).Words(); len(words) > 1 && words[0] == "view" {
		return words[1]
	}
	return ""
}

// bindHasOtherZones compares each zone that the server shows with its files. That takes one call of rndc for each zone, and
// showzone needs allow-new-zones. So golem asks only such a server, whose zones rndc is meant to manage.
func bindHasOtherZones(c *Change) (bool, error) {
	allows := func(s Setting) bool { return slices.Contains([]string{"yes", "true", "1"}, s.Value) }
	if len(c.Processes) == 0 || !slices.ContainsFunc(c.Before.Named("allow-new-zones"), allows) {
		return false, nil
	}
	printed, err := c.Ask("named-checkconf", "-p") // in the spelling of showzone, and without includes
	if err != nil {
		return false, err
	}
	written := bindSyntax("", printed)
	for i, zone := range written {
		if !zone.Is(":zone view*:zone") || len(zone.Words()) == 0 {
			continue
		}
		own := bindBlockAt(written[i:])
		if !slices.ContainsFunc(own.Named("type"), func(s Setting) bool { return matchesAny("primary master secondary slave", s.Value) }) {
			continue
		}
		argv := []string{"rndc", "showzone", zone.Words()[0]}
		if view := bindViewOf(zone); view != "" {
			argv = append(argv, "IN", view)
		}
		out, err := c.Host.Query(c.Context, askTimeout, argv...)
		if err != nil && !strings.Contains(string(out.Stderr), "not found") {
			return false, err
		}
		isSame := func(a, b Setting) bool { return a.Name == b.Name && a.Value == b.Value }
		if !slices.EqualFunc(own, bindBlockAt(bindSyntax("", string(out.Stdout))), isSame) {
			return true, nil
		}
	}
	return false, nil
}

// bindBlockAt returns the settings inside the block that the first setting opens.
func bindBlockAt(all Settings) Settings {
	end := 1
	for end < len(all) && len(all[end].Scope) > len(all[0].Scope) {
		end++
	}
	return all[min(1, len(all)):min(end, len(all))]
}

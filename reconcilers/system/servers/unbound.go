package servers

import (
	"cmp"
	"fmt"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/system/settle"
)

// A reload builds the whole server anew, apart from what perform_setup in daemon/unbound.c and daemon_open_shared_ports in
// daemon/daemon.c have set up as root. It also drops the queries that wait for another server, and closes TCP connections. No
// setting avoids that, and a resolver's clients ask again.
var unbound = &Server{
	Name: "Unbound", Units: "unbound", Settings: "/etc/unbound/unbound.conf", Loads: pattern.Of(`^\s*(zonefile|root-hints):`),
	Load: Load{
		Unasked: Reload, Reach: SomeSettings, Syntax: unboundSyntax,
		Starts: []Start{
			{
				What: "its addresses and sockets",
				Names: "interface ip-address interface-automatic* so-* ip-transparent ip-freebind ip-dscp tcp-mss sock-queue-timeout use-systemd " +
					"ssl-port https-port quic-port dnscrypt-port proxy-protocol-port additional-*-port http-nodelay http-notls-downstream",
				Find: unboundNewValues(map[string]string{"do-ip4": "yes", "do-ip6": "yes", "do-udp": "yes", "do-tcp": "yes"}),
			},
			{
				// These decide its limit of open files, which it cannot raise without root.
				What: "its numbers of threads and sockets", Names: "outgoing-range incoming-num-tcp outgoing-num-tcp",
				Find: unboundNewValues(map[string]string{"num-threads": "1"}),
			},
			{What: "its user, directories and way to log", Names: "username chroot directory pidfile use-syslog", Find: unboundRemovedLog},
			{
				What: "TLS, and before 1.25 its certificate",
				Names: "tls-port tls-additional-port* tls-cipher* tls-protocols tls-use-sni tls-session-ticket-keys tls-*-cert tls-cert-bundle " +
					"ssl-cert-bundle control-interface control-use-cert server-key-file server-cert-file",
				FilesOf: "tls-cert-bundle ssl-cert-bundle tls-session-ticket-keys server-key-file server-cert-file",
				Find:    unboundCertificates(false),
			},
			{
				// A reload opens these ports without root, and the server exits if that fails.
				What: "its ports", BreaksReload: true,
				Find: unboundNewValues(map[string]string{"port": "53", "control-enable": "no", "control-port": "8953"}),
			},
			{What: "a certificate or key that its user cannot read", BreaksReload: true, Find: unboundCertificates(true)},
		},
		Costs: []Cost{{
			Loss: "forgets the records, zones and forwarders from unbound-control", While: "the server has some that its files lack",
			Applies: unboundHasOtherData,
		}},
	},
	AtRest: settle.Server{Program: "unbound"},
	Tests: []ConfigTest{{
		Name: "unbound", Command: "/usr/sbin/unbound-checkconf", Unit: "unbound.service", Reads: "/etc/unbound /etc/default/unbound",
		Server: "unbound", OperandOptions: "-c", Fatal: pattern.Of(`(?m)(^/\S+ error: .*|error: .*)`),
		Harmless: []string{"/var/lib/unbound/root.key: No such file"}, // its unit creates the file
	}},
	ProgramPackages: "unbound",
}

var _ = Add(unbound)

var unboundClauses = strings.Fields("server remote-control forward-zone stub-zone auth-zone view rpz python dynlib dnstap dnscrypt cachedb ipset")

// unboundSyntax is a Syntax. A line may have several settings. The heading of a clause is a setting too, and there are no scopes,
// since a clause goes on in an included file.
func unboundSyntax(_, text string) (all Settings) {
	number, wantsValue := 0, false
	for line := range strings.Lines(text) {
		number++
		for line = strings.TrimSpace(line); line != "" && line[0] != '#'; line = strings.TrimSpace(line) {
			word := unboundWord(line)
			name, _, hasColon := strings.Cut(word, ":")
			isName := hasColon && !strings.ContainsAny(name, `"'.`) && strings.Trim(name, "0123456789abcdefABCDEF") != "" // and no IPv6 address
			if isName && !wantsValue {
				all, word = append(all, Setting{Name: name, Line: number}), name+":"
				wantsValue = !slices.Contains(unboundClauses, name)
			} else if len(all) > 0 {
				last := &all[len(all)-1]
				last.Value, wantsValue = strings.TrimSpace(last.Value+" "+word), false
			}
			line = line[len(word):]
		}
	}
	return all
}

// unboundWord returns the first word of a line, or its first quoted text with the quotes.
func unboundWord(line string) string {
	isQuoted := line[0] == '"' || line[0] == '\''
	for i := 1; i < len(line); i++ {
		switch {
		case line[i] == '\\':
			i++
		case isQuoted && line[i] == line[0]:
			return line[:i+1]
		case !isQuoted && (line[i] == ' ' || line[i] == '\t'):
			return line[:i]
		}
	}
	return line
}

// unboundValue returns the last value of a setting without quotes, or else a default.
func unboundValue(all Settings, name, byDefault string) string {
	for _, s := range slices.Backward(all) {
		if s.Name == name {
			return strings.Trim(s.Value, `"'`)
		}
	}
	return byDefault
}

// unboundNewValues returns a Start.Find for some settings with their defaults. Many files spell those out, which changes nothing.
func unboundNewValues(defaults map[string]string) func(*Change) ([]Setting, error) {
	return func(c *Change) ([]Setting, error) {
		isNew := map[string]bool{}
		for name, byDefault := range defaults {
			if unboundValue(c.Before, name, byDefault) != unboundValue(c.After, name, byDefault) {
				isNew[name] = true
			}
		}
		if len(isNew) == 0 {
			return nil, nil
		}
		return slices.DeleteFunc(c.Changed(), func(s Setting) bool { return !isNew[s.Name] }), nil
	}
}

// unboundRemovedLog returns a removed logfile. A reload opens a new file, but does not return to syslog.
func unboundRemovedLog(c *Change) ([]Setting, error) {
	if unboundValue(c.Before, "logfile", "") == "" || unboundValue(c.After, "logfile", "") != "" {
		return nil, nil
	}
	return c.Before.Named("logfile"), nil
}

// unboundCertificates returns a Start.Find for the server's certificate and key. Since 1.25 a reload reads them, without root, and
// the server exits if that fails; see tls-service-key in unbound.conf(5). The function finds either that case, or an older server.
func unboundCertificates(findsExit bool) func(*Change) ([]Setting, error) {
	const names = "tls-service-key tls-service-pem ssl-service-key ssl-service-pem"
	return func(c *Change) ([]Setting, error) {
		const dir = "/etc/unbound"
		before, after := c.Before.Named(names), c.After.Named(names)
		changed := append(before.differingFrom(after), (&Server{RelativeTo: dir}).changedFilesOf(c, names)...)
		if len(changed) == 0 {
			return nil, nil
		}
		if len(c.Processes) == 0 {
			return nil, ErrNotRunning
		}
		answer, err := c.Ask("unbound", "-V")
		if err != nil {
			return nil, err
		}
		var major, minor int
		if _, err := fmt.Sscanf(answer, "Version %d.%d", &major, &minor); err != nil {
			return nil, fmt.Errorf("read the version of unbound: %w", err)
		}
		isOld := major == 1 && minor < 25
		isUnreadable := func(s Setting) bool {
			file := strings.Trim(s.Value, `"'`)
			if !path.IsAbs(file) {
				file = path.Join(dir, file)
			}
			_, err := askAsUserOf(c, c.Processes[0], "test", "-r", c.Resolve(file)) // so is a file that the run has yet to write
			return err != nil || !host.Beneath(file, cmp.Or(unboundValue(c.Before, "chroot", ""), "/"))
		}
		if findsExit && !isOld && slices.ContainsFunc(after, isUnreadable) {
			return changed, nil
		}
		if !findsExit && (isOld || len(before) != len(after)) { // only a start turns TLS on or off for a socket
			return changed, nil
		}
		return nil, nil
	}
}

// An unboundFact is a record, a zone or a forwarder, in one spelling for the files and for unbound-control.
type unboundFact struct{ view, kind, name, data string }

// unboundHasOtherData reports whether the server has something that no version of its files has, or lacks a name that both have.
func unboundHasOtherData(c *Change) (bool, error) {
	if len(c.Processes) == 0 || unboundValue(c.Before, "control-enable", "no") != "yes" {
		return false, nil
	}
	// unbound-control gets only its own settings, since it would read all the files for each question.
	login := ""
	for _, s := range c.Before {
		switch s.Name {
		case "control-enable", "control-interface", "control-port", "control-use-cert", "control-key-file", "control-cert-file", "server-cert-file":
			login += "remote-control: " + s.Name + ": " + s.Value + "\n"
		case "directory", "chroot", "do-ip4":
			login += "server: " + s.Name + ": " + s.Value + "\n"
		}
	}
	ask := func(command ...string) (string, error) {
		argv := append([]string{"unbound-control", "-c", "/dev/stdin"}, command...)
		out, err := c.Host.Do(c.Context, host.Command{Argv: argv, Stdin: []byte(login), StdinIsFile: true, Timeout: askTimeout})
		return string(out.Stdout), err
	}
	before, views := unboundWrittenFacts(c.Before)
	after, _ := unboundWrittenFacts(c.After)
	running, err := unboundRunningFacts(ask, views)
	return err == nil && unboundDiffers(running, before, after), err
}

// unboundDiffers compares the server's facts with those of its files. The value in running is true for a built-in fact.
func unboundDiffers(running, before, after map[unboundFact]bool) bool {
	names := map[unboundFact]bool{}
	for f, isBuiltIn := range running {
		if !isBuiltIn && !before[f] && !after[f] {
			return true
		}
		f.data = ""
		names[f] = true
	}
	for f := range before {
		// The server drops some lines by itself, like a second type for a zone. So only a missing name counts.
		if after[f] && !names[unboundFact{f.view, f.kind, f.name, ""}] {
			return true
		}
	}
	return false
}

// unboundWrittenFacts returns the facts of some settings, and the names of their views.
func unboundWrittenFacts(all Settings) (facts map[unboundFact]bool, views []string) {
	facts = map[unboundFact]bool{}
	validates := strings.Contains(unboundValue(all, "module-config", "validator"), "validator")
	for len(all) > 0 {
		size := 1 + slices.IndexFunc(all[1:], func(s Setting) bool { return slices.Contains(unboundClauses, s.Name) })
		clause := all[:cmp.Or(size, len(all))]
		all = all[len(clause):]
		name, view := unboundValue(clause, "name", ""), ""
		if clause[0].Name == "view" {
			view, views = name, append(views, name)
		}
		for _, s := range clause {
			words := s.Words()
			if len(words) == 0 {
				continue
			}
			switch s.Name {
			case "local-data":
				facts[unboundRecord(view, words)] = true
			case "local-data-ptr":
				facts[unboundRecord(view, []string{unboundReverse(words[0]), "PTR", words[len(words)-1]})] = true
			case "local-zone":
				if kind := words[len(words)-1]; kind != "nodefault" && kind != "ipset" {
					facts[unboundFact{view, "zone", unboundName(words[0]), kind}] = true
				}
			case "forward-addr", "forward-host", "stub-addr", "stub-host":
				kind, _, _ := strings.Cut(s.Name, "-")
				facts[unboundFact{"", kind, unboundName(name), unboundTarget(words[0])}] = true
			case "domain-insecure":
				if validates {
					facts[unboundFact{"", "insecure", unboundName(words[0]), ""}] = true
				}
			}
		}
	}
	return facts, views
}

// unboundRunningFacts returns the facts in the lists of unbound-control. The value is true for one that may be built in.
func unboundRunningFacts(ask func(...string) (string, error), views []string) (facts map[unboundFact]bool, err error) {
	facts = map[unboundFact]bool{}
	each := func(use func(words []string), command ...string) {
		var answer string
		if err == nil {
			answer, err = ask(command...)
		}
		for line := range strings.Lines(answer) {
			if words := (Setting{Value: strings.TrimSpace(line)}).Words(); len(words) > 0 {
				use(words)
			}
		}
	}
	for _, view := range append([]string{""}, views...) {
		command := func(name string) []string {
			if view == "" {
				return []string{name}
			}
			return []string{"view_" + name, view}
		}
		hasDefaultSOA := map[string]bool{}
		each(func(words []string) {
			f := unboundRecord(view, words)
			facts[f] = unboundBuiltInRecord().MatchString(strings.Join(words, " "))
			if facts[f] && f.kind == "SOA" {
				hasDefaultSOA[f.name] = true
			}
		}, command("list_local_data")...)
		each(func(words []string) {
			f := unboundFact{view, "zone", unboundName(words[0]), words[len(words)-1]}
			// A record outside all zones gets a transparent one.
			facts[f] = f.data == "transparent" || (hasDefaultSOA[f.name] && matchesAny("static redirect", f.data))
		}, command("list_local_zones")...)
	}
	for _, kind := range []string{"forward", "stub"} {
		each(func(words []string) { // NAME IN forward|stub [prime|noprime] [+i] TARGET...
			areRootHints := words[0] == "." && slices.Contains(words, "prime")
			for _, target := range words[min(3, len(words)):] {
				if !slices.Contains([]string{"prime", "noprime", "+i"}, target) {
					facts[unboundFact{"", kind, unboundName(words[0]), unboundTarget(target)}] = areRootHints
				}
			}
		}, "list_"+kind+"s")
	}
	each(func(words []string) {
		name := unboundName(words[0])
		facts[unboundFact{"", "insecure", name, ""}] = strings.HasSuffix(name, ".arpa") // insecure-lan-zones adds these
	}, "list_insecure")
	return facts, err
}

// unboundBuiltInRecord matches the records of the default zones in unbound.conf(5).
var unboundBuiltInRecord = pattern.Of(`^\S+ 10800 IN (NS|PTR|SOA) localhost\.( |$)|^localhost\. 10800 IN (A 127\.0\.0\.1|AAAA ::1)$`)

// unboundRecord returns the fact of a record: NAME [TTL] [CLASS] TYPE DATA. It keeps the data only of types with a plain spelling.
func unboundRecord(view string, words []string) unboundFact {
	f, rest := unboundFact{view: view, name: unboundName(words[0])}, words[1:]
	for len(rest) > 0 && f.kind == "" {
		word := strings.ToUpper(rest[0])
		isClass, isTTL := word == "IN" || word == "CH", '0' <= word[0] && word[0] <= '9'
		if !isClass && !isTTL {
			f.kind = word
		}
		rest = rest[1:]
	}
	if slices.Contains([]string{"A", "AAAA", "CNAME", "MX", "NS", "PTR", "SRV"}, f.kind) {
		for _, word := range rest {
			if word[0] == ';' {
				break
			}
			f.data += unboundTarget(word) + " "
		}
	}
	return f
}

// unboundTarget returns an address or a name, without a port or a name for TLS.
func unboundTarget(text string) string {
	if end := strings.IndexAny(text, "@#%"); end > 0 {
		text = text[:end]
	}
	if address, err := netip.ParseAddr(text); err == nil {
		return address.String()
	}
	return unboundName(text)
}

// unboundName returns a name in lower case and without its final dot. The server's lists have a "?" for each unusual byte.
func unboundName(name string) string {
	plain := []byte(strings.TrimSuffix(name, "."))
	for i, b := range plain {
		if b >= 'A' && b <= 'Z' {
			plain[i] = b - 'A' + 'a'
		} else if strings.IndexByte("abcdefghijklmnopqrstuvwxyz0123456789-_*.", b) < 0 {
			plain[i] = '?'
		}
	}
	return string(plain)
}

// unboundReverse returns the name of an address's PTR record.
func unboundReverse(text string) string {
	address, _ := netip.ParseAddr(text) // the server does not start with a wrong one
	name := "ip6.arpa"
	if address.Is4() {
		name = "in-addr.arpa"
	}
	for _, b := range address.AsSlice() {
		if address.Is4() {
			name = strconv.Itoa(int(b)) + "." + name
		} else {
			name = fmt.Sprintf("%x.%x.%s", b&15, b>>4, name)
		}
	}
	return name
}

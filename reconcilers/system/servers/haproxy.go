package servers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"golem/internal/pattern"
	"golem/reconcilers/host/rootfs"
)

var haproxy = &Server{
	Name: "HAProxy", Units: "haproxy", Settings: "/etc/haproxy/haproxy.cfg", Loads: pattern.Of(`errorfile|lua-load|\s-f\s|\bmap\w*\(`),
	// A reload starts a new worker from the files. That inherits the listening sockets and the master's environment, and nothing else.
	Load: Load{
		Unasked: Reload, Syntax: lineSyntax{comments: "#", trailing: "#", signs: " ", scopeAfter: haproxySectionAfter}.read,
		Starts: []Start{
			{What: "the owner, mode and `backlog` of an open socket", Find: func(c *Change) ([]Setting, error) {
				return haproxySockets(c.Before).staleOptions(haproxySockets(c.After)), nil
			}},
			{What: "a changed `presetenv`, a removed `setenv`", Find: haproxyStaleVariables},
		},
		Costs: []Cost{{
			Loss: "ends long connections", While: "`hard-stop-after` or `mworker-max-reloads` is set",
			Applies: func(c *Change) (bool, error) {
				return len(c.Before.Named("global:hard-stop-after global:mworker-max-reloads")) > 0, nil
			},
		}, {
			Loss: "empties a stick table", While: "that table has no `peers` with this host", Cure: `"peers" in each stick-table`,
			Applies: func(c *Change) (bool, error) { return haproxyHasUnsharedTable(c), nil },
		}, {
			Loss: "forgets an operator's changes", While: "a server or frontend is drained, disabled or changed at run time",
			Applies: askingHAProxy(haproxyHasChangedProxies),
		}, {
			Loss: "forgets an operator's entries", While: "a map or ACL differs from its file",
			Applies: askingHAProxy(haproxyHasChangedPatterns),
		}},
	},
	Tests: []ConfigTest{{
		Name: "haproxy", Command: "/usr/sbin/haproxy -c", Unit: "haproxy.service", Options: "-f -L -C", Fallback: "-f /etc/haproxy/haproxy.cfg",
		Flags: "-W -Ws -dr -dW", Reads: "/etc/haproxy /etc/default/haproxy", Harmless: []string{"Configuration file has no error"},
	}},
	ProgramPackages: "haproxy",
}

var _ = Add(haproxy)

var haproxySection = pattern.Of(`^(global|defaults|frontend|backend|listen|peers|resolvers|userlist|mailers|cache|program|ring|` +
	`http-errors|fcgi-app|log-forward|crt-store|traces)( \S+|$)`)

// haproxySectionAfter is a scopeAfter. A scope is the kind of a section and its name.
func haproxySectionAfter(scope, line string) (next string, isHeading bool) {
	if heading := haproxySection().FindString(line); heading != "" {
		return heading, true
	}
	return scope, false
}

// wordAfter returns the word that follows the last of a keyword, or "".
func wordAfter(words []string, keyword string) string {
	for i := len(words) - 2; i >= 0; i-- {
		if words[i] == keyword {
			return words[i+1]
		}
	}
	return ""
}

// haproxySockets returns the listening sockets, with the options that sock_unix.c and proto_tcp.c skip for an inherited one.
func haproxySockets(all Settings) heldOpen {
	sockets, backlogs := heldOpen{}, all.Named("backlog")
	unixDefaults, _ := all.Last("global:unix-bind")
	for _, s := range all.Named("bind global:stats") {
		words := s.Words()
		if s.Name == "stats" {
			s.Name, words = "stats socket", words[min(1, len(words)):]
		}
		if len(words) == 0 || (s.Name != "bind" && !strings.HasPrefix(s.Value, "socket")) {
			continue
		}
		var fixed []string
		if strings.Contains(words[0], "/") {
			for _, option := range []string{"mode", "user", "group", "uid", "gid"} {
				fixed = append(fixed, strings.TrimPrefix(cmp.Or(wordAfter(words, option), wordAfter(unixDefaults.Words(), option)), "0"))
			}
		}
		s.Value = strings.Join(append(fixed, wordAfter(words, "backlog")), " ")
		options := Settings{s}
		if backlog, isSet := backlogs.Last("defaults*:backlog " + folded(s.Scope) + ":backlog"); isSet && s.Name == "bind" {
			options = append(options, backlog)
		}
		for address := range strings.SplitSeq(words[0], ",") {
			sockets[strings.TrimPrefix(address, "*")] = options
		}
	}
	return sockets
}

// haproxyStaleVariables returns the settings whose variable keeps its old value, since the master executes itself with its environment.
func haproxyStaleVariables(c *Change) (stale []Setting, _ error) {
	const names = "global:setenv global:presetenv"
	after := c.After.Named(names)
	for _, old := range c.Before.Named(names) {
		variable, _, _ := strings.Cut(old.Value, " ")
		isRight := func(s Setting) bool {
			return s.Value == old.Value || (s.Name == "setenv" && strings.HasPrefix(s.Value, variable+" "))
		}
		if !slices.ContainsFunc(after, isRight) {
			stale = append(stale, old)
		}
	}
	return stale, nil
}

// haproxyHasUnsharedTable reports whether a stick table lacks a local peer, through which the old worker teaches the new one.
func haproxyHasUnsharedTable(c *Change) bool {
	tables := c.Before.Named("stick-table peers*:table")
	if len(tables) == 0 {
		return false
	}
	localPeer, _ := c.Before.Last("global:localpeer")
	local := cmp.Or(wordAfter(haproxyArguments(c), "-L"), localPeer.Value, rootfs.Root(c.Host.Root).Read("/proc/sys/kernel/hostname"))
	peers := c.Before.Named("peers*:peer peers*:server")
	return slices.ContainsFunc(tables, func(table Setting) bool {
		section := table.Scope
		if table.Name == "stick-table" {
			section = "peers " + wordAfter(table.Words(), "peers")
		}
		return !c.IsLoaded(table.File) || !slices.ContainsFunc(peers, func(peer Setting) bool {
			name, _, _ := strings.Cut(peer.Value, " ")
			return peer.Scope == section && name == strings.TrimSpace(local)
		})
	})
}

func haproxyArguments(c *Change) []string {
	if len(c.Processes) == 0 {
		return nil
	}
	return c.Processes[0].Arguments()
}

// A haproxyConsole sends one command of management.txt to the current worker, and returns the lines of the answer.
type haproxyConsole func(command string) ([]string, error)

// askingHAProxy returns an Applies that puts a question to a running server.
func askingHAProxy(question func(*Change, haproxyConsole) (bool, error)) func(*Change) (bool, error) {
	return func(c *Change) (bool, error) {
		if len(c.Processes) == 0 {
			return false, nil
		}
		socket, prefix := haproxyControlSocket(c)
		if socket == "" {
			return false, errors.New("it has neither a master socket nor a stats socket in a file")
		}
		ctx, cancel := context.WithTimeout(c.Context, askTimeout)
		defer cancel()
		return question(c, func(command string) ([]string, error) {
			const attempts, pause = 5, 200 * time.Millisecond // the master does not answer while it reloads
			for attempt := 1; ; attempt++ {
				answer, err := haproxyExchange(ctx, rootfs.Root(c.Host.Root).Path(socket), prefix+command)
				if err == nil || attempt == attempts || ctx.Err() != nil {
					return strings.FieldsFunc(answer, func(r rune) bool { return r == '\n' }), err
				}
				time.Sleep(pause)
			}
		})
	}
}

// haproxyControlSocket returns the master's socket, which Debian's unit opens, or else a stats socket. prefix begins each command.
func haproxyControlSocket(c *Change) (socket, prefix string) {
	master, _, _ := strings.Cut(wordAfter(haproxyArguments(c), "-S"), ",")
	if master = strings.TrimPrefix(master, "unix@"); path.IsAbs(master) {
		return master, "@1 "
	}
	for _, s := range c.Before.Named("global:stats") {
		file := strings.TrimPrefix(wordAfter(s.Words(), "socket"), "unix@")
		if path.IsAbs(file) && wordAfter(s.Words(), "level") != "user" {
			return file, ""
		}
	}
	return "", ""
}

func haproxyExchange(ctx context.Context, socket, command string) (string, error) {
	conn, err := new(net.Dialer).DialUnix(ctx, "unix", nil, &net.UnixAddr{Net: "unix", Name: socket})
	if err != nil {
		return "", err
	}
	defer io.Closer(conn).Close()
	deadline, _ := ctx.Deadline()
	if err := conn.SetDeadline(deadline); err != nil {
		return "", err
	}
	if _, err := io.WriteString(conn, command+"\n"); err != nil {
		return "", err
	}
	if err := conn.CloseWrite(); err != nil { // the master waits for more commands otherwise
		return "", err
	}
	answer, err := io.ReadAll(conn)
	if err == nil && len(answer) == 0 { // each answer ends with an empty line
		err = io.ErrUnexpectedEOF
	}
	return string(answer), err
}

// table returns the lines below the heading of a command's answer. An answer without the heading is an error message.
func (ask haproxyConsole) table(command, heading string) ([]string, error) {
	lines, err := ask(command)
	if err != nil {
		return nil, err
	}
	at := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, heading) })
	if at < 0 {
		return nil, fmt.Errorf("it does not answer %q", command)
	}
	return lines[at+1:], nil
}

// haproxyServers returns the `server` lines by "backend/server", each with only its address as the value. isComplete is false if
// variables or conditions decide which servers exist.
func haproxyServers(all Settings) (servers map[string]Setting, isComplete bool) {
	servers, isComplete = map[string]Setting{}, len(all.Named(".if")) == 0
	for _, s := range all.Named("backend*:server* listen*:server*") {
		_, backend, _ := strings.Cut(s.Scope, " ")
		switch words := s.Words(); {
		case len(words) < 2:
		case strings.Contains(backend+words[0], "$"):
			isComplete = false
		case s.Name == "server":
			s.Value = words[1]
			servers[backend+"/"+words[0]] = s
		case s.Name == "server-template" && len(words) > 2:
			from, to, isRange := strings.Cut(words[1], "-")
			if !isRange {
				from, to = "1", from
			}
			first, errFirst := strconv.Atoi(from)
			last, errLast := strconv.Atoi(to)
			isComplete, s.Value = isComplete && errFirst == nil && errLast == nil, words[2]
			for number := first; number <= last; number++ {
				servers[backend+"/"+words[0]+strconv.Itoa(number)] = s
			}
		}
	}
	return servers, isComplete
}

// A haproxyServerState has the fields of one line of "show servers state".
type haproxyServerState []string

// The columns of a haproxyServerState, and the bits in them.
const (
	haproxyBackend, haproxyName, haproxyHost, haproxyAdmin, haproxyWeight, haproxyInitialWeight = 1, 3, 4, 6, 7, 8
	haproxyCheck, haproxyAgent, haproxyPort, haproxyRecord                                      = 13, 14, 18, 19

	haproxyInMaintenance, haproxyDisabledInFile, haproxyDrained, haproxyRenamed = 0x01, 0x04, 0x08, 0x40
	haproxyCheckConfigured, haproxyCheckEnabled                                 = 0x02, 0x04
)

func (s haproxyServerState) has(column, bits int) bool {
	value, err := strconv.Atoi(s[column])
	return err != nil || value&bits != 0
}

// isChanged reports whether an operator has set the server's state, weight or checks. An agent or a DNS record sets its weight again.
func (s haproxyServerState) isChanged() bool {
	isCheckOff := func(column int) bool {
		return s.has(column, haproxyCheckConfigured) && !s.has(column, haproxyCheckEnabled)
	}
	isWeighedByOthers := s.has(haproxyAgent, haproxyCheckEnabled) || s[haproxyRecord] != "-"
	hasOtherWeight := s[haproxyWeight] != s[haproxyInitialWeight] && !isWeighedByOthers
	hasOtherState := s.has(haproxyAdmin, haproxyInMaintenance) != s.has(haproxyAdmin, haproxyDisabledInFile) ||
		s.has(haproxyAdmin, haproxyDrained|haproxyRenamed)
	hasOtherChecks := isCheckOff(haproxyCheck) || isCheckOff(haproxyAgent)
	return hasOtherState || hasOtherWeight || hasOtherChecks
}

// isAwayFrom reports whether the server has another address than a written one, unless that is a name or has no port.
func (s haproxyServerState) isAwayFrom(written string) bool {
	address, err := netip.ParseAddrPort(written)
	isFixed := err == nil && s[haproxyRecord] == "-"
	return isFixed && (address.Addr().String() != s[haproxyHost] || strconv.Itoa(int(address.Port())) != s[haproxyPort])
}

// haproxyHasChangedProxies reports whether an operator has paused a frontend, or has added, deleted or changed a server. A server
// that the run removes does not count, since one drains a server for just that.
func haproxyHasChangedProxies(c *Change, ask haproxyConsole) (bool, error) {
	frontends, err := ask.table("show stat -1 1 -1", "# pxname,")
	if err != nil || slices.ContainsFunc(frontends, func(line string) bool { return strings.Contains(line, ",PAUSED,") }) {
		return true, err
	}
	lines, err := ask.table("show servers state", "# be_id ")
	if err != nil {
		return true, err
	}
	before, isComplete := haproxyServers(c.Before)
	after, _ := haproxyServers(c.After)
	running := map[string]bool{}
	for _, line := range lines {
		state := haproxyServerState(strings.Fields(line))
		if len(state) <= haproxyRecord {
			return true, errors.New("it lists its servers in an unknown format")
		}
		name := state[haproxyBackend] + "/" + state[haproxyName]
		running[name] = true
		old, wasWritten := before[name]
		now, isWritten := after[name]
		if wasWritten && !isWritten {
			continue
		}
		isAdded, isMoved := !isWritten && isComplete, state.isAwayFrom(old.Value) && state.isAwayFrom(now.Value)
		if isAdded || isMoved || state.isChanged() {
			return true, nil
		}
	}
	for name, s := range before {
		_, stays := after[name]
		isDeleted := isComplete && stays && !running[name]
		if isDeleted && c.IsLoaded(s.File) && !haproxyIsDisabled(c.Before, s.Scope) {
			return true, nil
		}
	}
	return false, nil
}

func haproxyIsDisabled(all Settings, section string) bool {
	return len(all.Named(folded(section)+":disabled defaults*:disabled")) > 0
}

// haproxyPatternList captures the id, the file, the place of use and the size in a line of "show map" or "show acl".
var haproxyPatternList = pattern.Of(`^(\d+) \((.*?)\) .*?(?:file '([^']*)' line (\d+))?\. curr_ver=.* entry_cnt=(\d+)`)

// haproxyHasChangedPatterns reports whether a map or an ACL has other entries than a reload would give it.
func haproxyHasChangedPatterns(c *Change, ask haproxyConsole) (bool, error) {
	seen := map[string]bool{} // a map that an ACL uses is in both lists
	for _, kind := range []string{"map", "acl"} {
		lists, err := ask.table("show "+kind, "# id ")
		if err != nil {
			return true, err
		}
		for _, line := range lists {
			list := haproxyPatternList().FindStringSubmatch(line)
			if list == nil || seen[list[1]] {
				continue
			}
			id, file, usedIn, usedAt, size := list[1], list[2], list[3], list[4], list[5]
			seen[id] = true
			if file == "" {
				if haproxyHasGrown(c, usedIn, usedAt, size) {
					return true, nil
				}
				continue
			}
			entries, err := ask("show " + kind + " #" + id)
			if err != nil || haproxyDiffersFromFile(c, entries, file) {
				return true, err
			}
		}
	}
	return false, nil
}

// haproxyHasGrown reports whether an `acl` line has fewer patterns than the running server counts for it.
func haproxyHasGrown(c *Change, file, line, size string) bool {
	at := slices.IndexFunc(c.Before, func(s Setting) bool { return s.Name == "acl" && s.File == file && strconv.Itoa(s.Line) == line })
	if at < 0 || strings.Contains(c.Before[at].Value, "${") || !c.IsLoaded(file) {
		return false
	}
	words := strings.Fields(c.Before[at].Value)
	written := len(words) - 2 // the name and the criterion
	for _, word := range words {
		written -= map[string]int{"-i": 1, "-n": 1, "-M": 1, "--": 1, "-f": 2, "-m": 2, "-u": 2}[word]
	}
	running, err := strconv.Atoi(size)
	return err != nil || running > written
}

// haproxyDiffersFromFile compares the entries of a running list, each after its id, with the list's file. A line that only the file has
// counts as deleted, unless the file is newer than the last load.
func haproxyDiffersFromFile(c *Change, entries []string, file string) bool {
	if file = strings.TrimPrefix(file, "opt@"); !path.IsAbs(file) {
		file = path.Join("/etc/haproxy", file)
	}
	written, running := map[string]bool{}, map[string]bool{}
	for line := range strings.Lines(rootfs.Root(c.Host.Root).Read(file)) {
		if words := strings.Fields(line); len(words) > 0 && line[0] != '#' {
			written[strings.Join(words, " ")] = true
		}
	}
	for _, entry := range entries {
		_, entry, _ = strings.Cut(strings.Join(strings.Fields(entry), " "), " ")
		if running[entry] = true; !written[entry] {
			return true
		}
	}
	return len(running) < len(written) && c.IsLoaded(file)
}

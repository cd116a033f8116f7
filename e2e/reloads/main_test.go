// Package reloads proves golem's descriptions of servers on the real programs. Each server has one row, in a file of its own.
//
//   - settings_test.go compares a server after golem's action with its twin after a restart.
//   - clients_test.go keeps clients connected across each action that golem takes unasked.
//
// make test-hosts draws a few settings of each server. The part "servers" of the release test tries all of them.
package reloads

import (
	"cmp"
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestMain(m *testing.M) { harness.Main(m) }

// A server is one row. Each script runs in bash with -e and the functions of functions.sh. VERSION stands for the one entry of the
// directory versions, in each text.
type server struct {
	name     string // as in the table of docs/effect.md
	unit     string
	versions string
	// setup runs once, before the first start. It leaves Debian's defaults as far as it can.
	setup string
	file  string // the file that a change edits, unless it names others; setup may write it
	ready string // succeeds once the server answers a client
	// says prints the server's own report of its settings. It must print the same after each start with the same files.
	says string

	// source names the manual or the source file from which the settings are drawn, and how.
	source   string
	settings []change
	// harmless runs after setup, before the settings are tried. It makes the server's reload harmless, if the defaults do not.
	harmless string
	// isNeverUnasked is true if each reload costs a client something, so that golem refuses every change without a trigger.
	isNeverUnasked bool

	clients clients
	trials  []trial
}

var servers []server

func add(s server) bool {
	servers = append(servers, s)
	return true
}

// A change is an edit of a server's files.
type change struct {
	name string
	// add is appended to the server's file. from is replaced by to in that file.
	add, from, to string
	// files has the new text of other paths. "-> TARGET" is a link, "< PATH" the text of another file, "+ TEXT" appends, and "" deletes.
	files map[string]string
	// shows prints how a client or an operator sees the setting, unless the server's own report has it. It may fail.
	shows string
	// isCommon is true for a change that must need no trigger.
	isCommon bool
}

//go:embed functions.sh
var functions string

// A serverHost is a booted host on which one server runs.
type serverHost struct {
	*machine.Machine
	server
	fill func(string) string
}

// boot starts a server on a new host, after some more scripts.
func boot(t *testing.T, s server, scripts ...string) serverHost {
	t.Helper()
	m, version := machine.InstalledServersHost(t), ""
	if s.versions != "" {
		version = strings.TrimSpace(m.Must("ls", s.versions))
	}
	h := serverHost{m, s, strings.NewReplacer("VERSION", version).Replace}
	h.unit, h.file = h.fill(s.unit), h.fill(s.file)
	m.Write("/root/functions.sh", "UNIT="+h.unit+"\n"+functions)
	for _, script := range append([]string{s.setup}, scripts...) {
		h.must(script)
	}
	h.restart()
	return h
}

// in returns the host for a subtest.
func (h serverHost) in(t *testing.T) serverHost {
	own := *h.Machine
	own.T, h.Machine = t, &own
	return h
}

func (h serverHost) argv(script string) []string {
	return []string{"bash", "-ec", ". /root/functions.sh\n" + h.fill(script)}
}

func (h serverHost) must(script string) string {
	h.T.Helper()
	return h.Must(h.argv(script)...)
}

func (h serverHost) succeeds(script string) bool { return h.Run(h.argv(script)...).Code == 0 }

// within reports whether a condition holds before some time is over.
func within(limit time.Duration, holds func() bool) bool {
	for deadline := time.Now().Add(limit); !holds(); time.Sleep(200 * time.Millisecond) {
		if time.Now().After(deadline) {
			return false
		}
	}
	return true
}

func (h serverHost) mustAnswer(when string) {
	h.T.Helper()
	if !within(time.Minute, func() bool { return h.succeeds(h.ready) }) {
		a := h.Run(h.argv(h.ready)...)
		h.T.Fatalf("%s does not answer %s: %s%s\n%s", h.unit, when, a.Stdout, a.Stderr, h.Must("journalctl", "--lines=30"))
	}
}

func (h serverHost) restart() {
	h.T.Helper()
	h.must(`systemctl reset-failed; systemctl restart $UNIT || { journalctl --lines=30; exit 1; }`)
	h.mustAnswer("after a restart")
}

// loadByHand does what golem would do unasked: a reload, or the restart of a server that has none.
func (h serverHost) loadByHand() bool {
	return h.succeeds("timeout 20 systemctl reload-or-restart $UNIT")
}

// versionsOf returns the new text of each path of a change, in the form of change.files, but without "<" and "+".
func (h serverHost) versionsOf(c change) map[string]string {
	h.T.Helper()
	versions := map[string]string{}
	if c.add+c.from != "" {
		old := h.Read(h.file)
		if !strings.Contains(old, h.fill(c.from)) {
			h.T.Fatalf("%s lacks %q", h.file, c.from)
		}
		versions[h.file] = strings.Replace(old, h.fill(c.from), h.fill(c.to), 1)
		if c.add != "" {
			versions[h.file] += h.fill(c.add) + "\n"
		}
	}
	for path, text := range c.files {
		path, text = h.fill(path), h.fill(text)
		if other, isCopy := strings.CutPrefix(text, "< "); isCopy {
			text = h.Read(other)
		} else if more, appends := strings.CutPrefix(text, "+ "); appends {
			text = h.Read(path) + more + "\n"
		}
		versions[path] = text
	}
	return versions
}

// writeByHand gives paths their new versions, and returns a function that restores the old ones.
func (h serverHost) writeByHand(versions map[string]string) (restore func()) {
	restore = h.save(versions)
	for path, text := range versions {
		if target, isLink := strings.CutPrefix(text, "-> "); isLink {
			h.Must("ln", "-sfn", target, path)
		} else if text == "" {
			h.Must("rm", path)
		} else {
			h.Write(path, text)
		}
	}
	return restore
}

// save returns a function that restores the present state of some paths, and makes golem forget its runs.
func (h serverHost) save(versions map[string]string) (restore func()) {
	paths := strings.Join(slices.Sorted(maps.Keys(versions)), " ")
	h.must("tar -cPf /root/saved.tar --ignore-failed-read " + paths)
	return func() { h.must("rm -rf /var/lib/golem " + paths + "; tar -xPf /root/saved.tar --touch") }
}

// scrollOf returns the blocks that give paths their new versions. It has no trigger and no policy.
func scrollOf(versions map[string]string) (scroll string) {
	literal := strings.NewReplacer("${", "$${", "%{", "%%{").Replace
	for _, path := range slices.Sorted(maps.Keys(versions)) {
		if target, isLink := strings.CutPrefix(versions[path], "-> "); isLink {
			scroll += fmt.Sprintf("link %q { target = %q }\n", path, target)
		} else if versions[path] == "" {
			scroll += fmt.Sprintf("%s %q { ensure = \"absent\" }\n", kindAt(path), path)
		} else {
			scroll += fmt.Sprintf("file %q { content = %q }\n", path, literal(versions[path]))
		}
	}
	return scroll
}

// kindAt returns the kind that removes a path. Debian's directories of enabled settings have links.
func kindAt(path string) string {
	if strings.Contains(path, "-enabled/") {
		return "link"
	}
	return "file"
}

// apply applies a scroll. If golem refuses that, it returns the message, and wants no file changed.
func (h serverHost) apply(scroll string) (refusal string) {
	h.T.Helper()
	h.Declare(scroll)
	h.must("touch /run/before-apply")
	a := h.Run(append([]string{"golem"}, machine.ApplySite...)...)
	output := a.Stdout + a.Stderr
	switch {
	case a.Code == 0 && !strings.Contains(output, "Not in effect"):
		return ""
	case a.Code != 1 || !strings.Contains(output, "Refused"):
		h.T.Fatalf("golem apply exits %d:\n%s", a.Code, output)
	}
	if changed := h.must("find /etc -type f,l -cnewer /run/before-apply"); changed != "" {
		h.T.Errorf("the refused run has changed:\n%s", changed)
	}
	return output
}

// applyCured applies a refused scroll again, with the lines of its refusal.
func (h serverHost) applyCured(scroll, refusal string) {
	h.T.Helper()
	if again := h.apply(scroll + strings.Join(harness.Cures(h.T, refusal), "\n") + "\n"); again != "" {
		h.T.Fatalf("golem refuses its own cure:\n%s\n%s", refusal, again)
	}
}

func (c change) title() string {
	return cmp.Or(c.name, strings.FieldsFunc(c.add+c.to+" change", func(r rune) bool { return strings.ContainsRune(" \t\n=:", r) })[0])
}

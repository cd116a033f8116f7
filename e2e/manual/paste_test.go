package manual

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// installPackage installs golem's Debian package before a release. Building it takes a minute, so other runs lay out its files.
func installPackage(m *machine.Machine, t *testing.T) {
	t.Helper()
	if !steady.Programs.Runs() {
		layOutPackage(m)
		return
	}
	m.Must("rm", "/usr/local/bin/golem")
	deb := machine.DebianPackage(t, 0)
	m.Write("/root/dist/"+filepath.Base(deb), harness.ReadPage(t, deb))
	m.Must("apt-get", "install", "-y", "sudo")
	paste(m, regexp.MustCompile(`(?m)^sudo apt-get install .*`).FindString(harness.Snippet(t, harness.ReadPage(t, "../../README.md"), "install")))
}

// layOutPackage puts the program, its units and its settings where the Debian package has them.
func layOutPackage(m *machine.Machine) {
	m.T.Helper()
	for name, dir := range map[string]string{"golem.service": "/usr/lib/systemd/system/", "golem.timer": "/usr/lib/systemd/system/", "golem.hcl": "/etc/golem/"} {
		m.Write(dir+name, harness.ReadPage(m.T, "../../.ci/package/"+name))
	}
	m.Sh("mv /usr/local/bin/golem /usr/bin/; mkdir -p /etc/golem/host; systemctl daemon-reload")
}

// paste is Machine.Paste without the carriage returns.
func paste(m *machine.Machine, lines string, env ...string) string {
	m.T.Helper()
	return strings.ReplaceAll(m.Paste(lines, env...), "\r", "")
}

// replay pastes the lines of a transcript that begin with the prompt "# ". The last of them must exit with this code. The terminal must
// show the transcript's other lines, in which "…" stands for any text.
func replay(m *machine.Machine, transcript string, code int) {
	m.T.Helper()
	var typed, printed string
	for line := range strings.Lines(transcript) {
		if command, ok := strings.CutPrefix(line, "# "); ok {
			typed += command
		} else {
			printed += line
		}
	}
	shown := paste(m, fmt.Sprintf("code=0\n%s || code=$?\ntest $code = %d", strings.TrimSpace(typed), code))
	words := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	want := regexp.MustCompile(` ?… ?`).ReplaceAllString(regexp.QuoteMeta(words(printed)), ".*")
	if !regexp.MustCompile("^" + want + "$").MatchString(words(shown)) {
		m.T.Errorf("the page has:\n%s\ngolem prints:\n%s", printed, shown)
	}
}

var fencedBlock = regexp.MustCompile("(?ms)^```(\\w*)\n(.*?)^```$")

// A manualPage hands out the fenced blocks of a page, and counts them.
type manualPage struct {
	t     *testing.T
	text  string
	taken map[string]bool
}

// openPage reads a page. The test fails at its end if it left out one of the page's blocks.
func openPage(t *testing.T, name string) *manualPage {
	t.Helper()
	p := &manualPage{t, harness.ReadPage(t, name), map[string]bool{}}
	t.Cleanup(func() {
		for _, found := range fencedBlock.FindAllStringSubmatch(p.text, -1) {
			if !p.taken[found[2]] && !t.Failed() {
				t.Errorf("no test runs this block of %s:\n%s", name, found[2])
			}
		}
	})
	return p
}

// snippet returns the block that has this name in a comment above it.
func (p *manualPage) snippet(name string) string {
	p.t.Helper()
	text := harness.Snippet(p.t, p.text, name)
	p.taken[text] = true
	return text
}

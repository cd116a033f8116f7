package e2e

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

// An office is a repository of scrolls, and hosts that are file trees. Its ssh starts the far end in a host's directory.
type office struct {
	*box
	repo string
}

// officeSSH stands in for ssh. A host's own script "ssh" takes the place of its shell. Like sshd, it passes on no environment.
const officeSSH = `#!/bin/sh
while [ "$1" != -- ]; do shift; done
cd "%[1]s/hosts/$2" 2>/dev/null || { echo "ssh: Could not resolve hostname $2: Name or service not known" >&2; exit 255; }
echo "$2" >>../../logins
cache=%[2]s
[ -e bare ] && cache=$PWD/cache
set -- sh -c "$3"
[ -e ssh ] && set -- sh ./ssh "$3"
exec env -i PATH="$PWD/bin:$PATH" HOME="$PWD" XDG_CACHE_HOME="$cache" "$@"
`

// storedName is what hosts call golem's binary.
var storedName = sync.OnceValues(func() (string, error) {
	bin, err := built()
	if err != nil {
		return "", err
	}
	data, err := os.ReadFile(bin)
	return fmt.Sprintf("golem-%x", sha256.Sum256(data)), err
})

// storeGolem returns a cache directory in which a host finds golem, so that a test need not send it.
func storeGolem(dir string) (cache string, err error) {
	name, err := storedName()
	if err != nil {
		return "", err
	}
	bin, _ := built()
	cache = filepath.Join(dir, "cache")
	if err := os.MkdirAll(cache+"/golem", 0o700); err != nil {
		return "", err
	}
	return cache, os.Link(bin, filepath.Join(cache, "golem", name))
}

func newOffice(t *testing.T, hosts ...string) *office {
	t.Helper()
	o := &office{box: newBox(t)}
	o.repo = filepath.Join(o.dir, "repo")
	cache, err := storeGolem(o.dir)
	o.must(err)
	o.program("bin/ssh", fmt.Sprintf(officeSSH, o.dir, cache))
	o.write("logins", "")
	o.must(os.Mkdir(o.repo, 0o755))
	for _, host := range hosts {
		o.write("hosts/"+host+"/tree/etc/hostname", host+"\n")
	}
	return o
}

func (o *office) program(name, text string) {
	o.t.Helper()
	o.write(name, text)
	o.must(os.Chmod(filepath.Join(o.dir, name), 0o755))
}

// files writes files of the repository: names and texts by turns.
func (o *office) files(pairs ...string) {
	o.t.Helper()
	for pair := range slices.Chunk(pairs, 2) {
		o.write("repo/"+pair[0], pair[1])
	}
}

// on is golem with --on, in the repository. hosts are joined by commas.
func (o *office) on(hosts string, args ...string) *exec.Cmd {
	bin, _ := built()
	cmd := exec.Command(bin, append([]string{"--root", "tree", "--state", "state/planroom.db", "--on", hosts}, args...)...)
	cmd.Env = append([]string{"PATH=" + o.dir + "/bin:" + os.Getenv("PATH"), "TERM=xterm", "HOME=" + o.dir}, o.env...)
	cmd.Dir = o.repo
	return cmd
}

// want runs golem with --on, and wants an exit code.
func (o *office) want(code int, hosts string, args ...string) answer {
	o.t.Helper()
	a := o.finish(o.on(hosts, args...))
	if a.code != code {
		o.t.Fatalf("golem --on %s %s: exit %d, want %d\n%s%s", hosts, strings.Join(args, " "), a.code, code, a.stdout, a.stderr)
	}
	return a
}

func (o *office) apply(code int, hosts string, args ...string) answer {
	o.t.Helper()
	return o.want(code, hosts, append([]string{"apply", "--auto-approve"}, args...)...)
}

// there runs golem on a host itself, without --on.
func (o *office) there(code int, host string, args ...string) answer {
	o.t.Helper()
	return call{dir: filepath.Join(o.dir, "hosts", host)}.must(o.t, code, append([]string{"--root", "tree", "--state", "state/planroom.db"}, args...)...)
}

// absent stands for a file that is not there.
const absent = "(absent)"

// has wants a file's text on each of some hosts.
func (o *office) has(hosts, path, want string) {
	o.t.Helper()
	for host := range strings.SplitSeq(hosts, ",") {
		got, err := os.ReadFile(filepath.Join(o.dir, "hosts", host, "tree", path))
		if os.IsNotExist(err) {
			got = []byte(absent)
		}
		if string(got) != want {
			o.t.Errorf("%s has %q in %s, want %q", host, got, path, want)
		}
	}
}

// logins returns the hosts that were logged in to since the last call, sorted.
func (o *office) logins() string {
	all := strings.Fields(o.read("logins"))
	o.write("logins", "")
	slices.Sort(all)
	return strings.Join(all, " ")
}

// A hostResult is one of the hosts of --json.
type hostResult struct {
	Host, Name, Outcome            string
	Revision, Changes              int
	ExitCode                       int `json:"exit_code"`
	Failures                       []struct{ Cause, Hint string }
	Plan, Report, Rollback, Result json.RawMessage
}

func hostResults(t testing.TB, a answer) []hostResult {
	t.Helper()
	var doc struct{ Hosts []hostResult }
	if err := json.NewDecoder(bytes.NewBufferString(a.stdout)).Decode(&doc); err != nil {
		t.Fatalf("%v\n%s%s", err, a.stdout, a.stderr)
	}
	return doc.Hosts
}

// ended wants the outcomes of --json, like "web1=settled web2=skipped".
func ended(t testing.TB, a answer, want string) {
	t.Helper()
	var all []string
	for _, h := range hostResults(t, a) {
		all = append(all, h.Host+"="+h.Outcome)
	}
	if got := strings.Join(all, " "); got != want {
		t.Errorf("the hosts ended as %s, want %s\n%s%s", got, want, a.stdout, a.stderr)
	}
}

func saysNot(t testing.TB, text, part string) {
	t.Helper()
	if strings.Contains(text, part) {
		t.Errorf("%q is in:\n%s", part, text)
	}
}

// oneScroll has one file, whose check fails on a host that has a file "broken". The check runs in the host's directory.
const oneScroll = `name = "one"
variable "v" { default = "1" }
policy {
  retry { max_attempts = 1 }
}
file "/etc/one" { content = "${var.v}\n" }
check "command" { run = ["sh", "-c", "if test -e hook; then . ./hook; fi; test ! -e broken"] }
`

package fleet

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

	"golem/e2e/internal/harness"
)

// An office is a repository of scrolls, and hosts that are file trees. Its ssh starts the far end in a host's directory.
type office struct {
	*harness.Box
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
	bin, err := harness.Binary()
	if err != nil {
		return "", err
	}
	data, err := os.ReadFile(bin)
	return fmt.Sprintf("golem-%x", sha256.Sum256(fmt.Append(data[:min(len(data), 8<<10)], len(data)))), err
})

// storeGolem returns a cache directory in which a host finds golem, so that a test need not send it.
func storeGolem(dir string) (cache string, err error) {
	name, err := storedName()
	if err != nil {
		return "", err
	}
	bin, _ := harness.Binary()
	cache = filepath.Join(dir, "cache")
	if err := os.MkdirAll(cache+"/golem", 0o700); err != nil {
		return "", err
	}
	return cache, os.Link(bin, filepath.Join(cache, "golem", name))
}

func newOffice(t *testing.T, hosts ...string) *office {
	t.Helper()
	o := &office{Box: harness.NewBox(t)}
	o.repo = filepath.Join(o.Dir, "repo")
	cache, err := storeGolem(o.Dir)
	o.Must(err)
	o.program("bin/ssh", fmt.Sprintf(officeSSH, o.Dir, cache))
	o.Write("logins", "")
	o.Must(os.Mkdir(o.repo, 0o755))
	for _, host := range hosts {
		o.Write("hosts/"+host+"/tree/etc/hostname", host+"\n")
	}
	return o
}

func (o *office) program(name, text string) {
	o.T.Helper()
	o.Write(name, text)
	o.Must(os.Chmod(filepath.Join(o.Dir, name), 0o755))
}

// files writes files of the repository: names and texts by turns.
func (o *office) files(pairs ...string) {
	o.T.Helper()
	for pair := range slices.Chunk(pairs, 2) {
		o.Write("repo/"+pair[0], pair[1])
	}
}

// on is golem with --on, in the repository. hosts are joined by commas.
func (o *office) on(hosts string, args ...string) *exec.Cmd {
	bin, _ := harness.Binary()
	cmd := exec.Command(bin, append([]string{"--root", "tree", "--state", "state/planroom.db", "--on", hosts}, args...)...)
	cmd.Env = append([]string{"PATH=" + o.Dir + "/bin:" + os.Getenv("PATH"), "TERM=xterm", "HOME=" + o.Dir}, o.Env...)
	cmd.Dir = o.repo
	return cmd
}

// want runs golem with --on, and wants an exit code.
func (o *office) want(code int, hosts string, args ...string) harness.Answer {
	o.T.Helper()
	a := o.Finish(o.on(hosts, args...))
	if a.Code != code {
		o.T.Fatalf("golem --on %s %s: exit %d, want %d\n%s%s", hosts, strings.Join(args, " "), a.Code, code, a.Stdout, a.Stderr)
	}
	return a
}

func (o *office) apply(code int, hosts string, args ...string) harness.Answer {
	o.T.Helper()
	return o.want(code, hosts, append([]string{"apply", "--auto-approve"}, args...)...)
}

// there runs golem on a host itself, without --on.
func (o *office) there(code int, host string, args ...string) harness.Answer {
	o.T.Helper()
	return harness.Call{Dir: filepath.Join(o.Dir, "hosts", host)}.Must(o.T, code, append([]string{"--root", "tree", "--state", "state/planroom.db"}, args...)...)
}

// absent stands for a file that is not there.
const absent = "(absent)"

// has wants a file's text on each of some hosts.
func (o *office) has(hosts, path, want string) {
	o.T.Helper()
	for host := range strings.SplitSeq(hosts, ",") {
		got, err := os.ReadFile(filepath.Join(o.Dir, "hosts", host, "tree", path))
		if os.IsNotExist(err) {
			got = []byte(absent)
		}
		if string(got) != want {
			o.T.Errorf("%s has %q in %s, want %q", host, got, path, want)
		}
	}
}

// logins returns the hosts that were logged in to since the last call, sorted.
func (o *office) logins() string {
	all := strings.Fields(o.Read("logins"))
	o.Write("logins", "")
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

func hostResults(t testing.TB, a harness.Answer) []hostResult {
	t.Helper()
	var doc struct{ Hosts []hostResult }
	if err := json.NewDecoder(bytes.NewBufferString(a.Stdout)).Decode(&doc); err != nil {
		t.Fatalf("%v\n%s%s", err, a.Stdout, a.Stderr)
	}
	return doc.Hosts
}

// ended wants the outcomes of --json, like "web1=settled web2=skipped".
func ended(t testing.TB, a harness.Answer, want string) {
	t.Helper()
	var all []string
	for _, h := range hostResults(t, a) {
		all = append(all, h.Host+"="+h.Outcome)
	}
	if got := strings.Join(all, " "); got != want {
		t.Errorf("the hosts ended as %s, want %s\n%s%s", got, want, a.Stdout, a.Stderr)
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

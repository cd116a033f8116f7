package fleet

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
)

// farEndSays is a host that plays along until golem should run, and then answers with a shell command.
func farEndSays(t *testing.T, answer string) string {
	t.Helper()
	version := strings.Fields(harness.Call{}.Must(t, 0, "version").Stdout)[1]
	return `echo "golem-far-end: system $(uname -s -m)"; read x; echo "golem-far-end: ready ` + version + `"; ` + answer
}

func TestAHostThatMisbehavesIsToldAndTheOthersGoOn(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "greets", "newer", "liar")
	o.files("main.hcl", oneScroll)
	o.Write("hosts/greets/ssh", `printf 'Welcome\nno line break'; echo a warning >&2; exec sh -c "$1"`)
	o.Write("hosts/liar/tree/etc/hostname", "../db1\n")
	o.there(0, "newer", "apply", "--auto-approve", o.repo)
	journal := []byte(o.Read("hosts/newer/state/planroom.db"))
	journal[62] = 3 // the schema's version
	o.Write("hosts/newer/state/planroom.db", string(journal))

	hosts := []struct{ name, ssh, outcome, why string }{
		{"unknown", "", "not_reached", "Could not resolve hostname"},
		{"newkey", "echo 'Host key verification failed.' >&2; exit 255", "not_reached", "check its host key, and accept it: ssh newkey"},
		{"nokey", "echo 'deploy@nokey: Permission denied (publickey).' >&2; exit 255", "not_reached", "ssh-copy-id"},
		{"cloud", `echo 'Warning: Permanently added x' >&2; printf 'Please login as the user "debian".\n\n'; exit 142`, "failed", `login as the user "debian"`},
		{"newer", "", "failed", "is newer than"},
		{"liar", "", "failed", "which is no hostname"},
		{"mute", "exit 2", "failed", "ssh ended with exit code 2 before golem ran"},
		{"chatty", "yes Welcome", "failed", "its login prints without end"},
		{"bsd", "echo golem-far-end: system FreeBSD amd64; cat", "failed", "it is FreeBSD amd64"},
		{"riscv", "echo golem-far-end: system Linux riscv64; cat", "failed", "put golem_linux_riscv64 of the same version into"},
		{"nonsense", farEndSays(t, "yes"), "failed", "it answers what no golem would"},
		{"huge", farEndSays(t, `printf 'A\377\377\377\377'; cat /dev/zero`), "failed", "its answer is too long"},
		{"asks", farEndSays(t, `printf 'q\0\0\0\2{}'; cat >/dev/null`), "failed", "it answers what no golem would"},
		{"steers", `printf '\033]0;title\007\n' >&2; exit 1`, "failed", "title"},
		{"greets", "", "settled", ""},
	}
	var names []string
	for _, h := range hosts {
		if names = append(names, h.name); h.ssh != "" {
			o.Write("hosts/"+h.name+"/ssh", h.ssh)
		}
	}
	a := o.apply(3, strings.Join(names, ","), "--json")
	for i, got := range hostResults(t, a) {
		told := ""
		for _, f := range got.Failures {
			told += f.Cause + "; " + f.Hint
		}
		if h := hosts[i]; got.Outcome != h.outcome || !strings.Contains(told, h.why) {
			t.Errorf("%s is %s: %s\nwant %s: %s", h.name, got.Outcome, told, h.outcome, h.why)
		}
	}
	saysNot(t, a.Stdout+a.Stderr, "\x1b")
	o.has("greets", "etc/one", "1\n")
	o.want(1, "mute", "plan") // 2 is not taken for changes
}

func TestGolemIsSentOnceToWhereItMayRun(t *testing.T) {
	t.Parallel()
	if !harness.Mountable() {
		t.Skip("only root can mount a disk that is full, or where no program may run")
	}
	o := newOffice(t, "web1", "noexec", "nowhere", "full")
	o.files("main.hcl", oneScroll)
	for dir, m := range map[string]struct {
		flags uintptr
		size  string
	}{"noexec/state": {unix.MS_NOEXEC, "9m"}, "nowhere/state": {unix.MS_NOEXEC, "9m"}, "nowhere/cache": {unix.MS_NOEXEC, "9m"}, "full/state": {0, "1m"}} {
		path := filepath.Join(o.Dir, "hosts", dir)
		o.Must(os.Mkdir(path, 0o700))
		o.Must(unix.Mount("tmpfs", path, "tmpfs", m.flags, "mode=0700,size="+m.size))
		t.Cleanup(func() { o.Must(unix.Unmount(path, unix.MNT_DETACH)) })
	}
	for _, host := range []string{"web1", "noexec", "nowhere", "full"} {
		o.Write("hosts/"+host+"/bare", "")
	}
	a := o.want(1, "web1,noexec,nowhere,full", "plan")
	harness.Says(t, a.Stdout, "== web1, noexec")
	harness.Says(t, a.Stderr, "nowhere is left out: no program may run in state/planroom.db.bin (noexec)")
	harness.Says(t, a.Stderr, "No space left on device; cannot store golem in state/planroom.db.bin hint: make room")
	name, _ := storedName()
	written, _ := filepath.Glob(o.Dir + "/hosts/*/[cs]*/*/*")
	journals, _ := filepath.Glob(o.Dir + "/hosts/*/state/planroom.db")
	want := o.Dir + "/hosts/noexec/cache/golem/" + name + " " + o.Dir + "/hosts/web1/state/planroom.db.bin/" + name
	if got := strings.Join(append(written, journals...), " "); got != want {
		t.Errorf("a plan wrote %s, want %s", got, want)
	}

	o.Write("hosts/web1/ssh", `tee received | sh -c "$1"`)
	o.apply(0, "web1")
	if size := len(o.Read("hosts/web1/received")); size > 100_000 {
		t.Errorf("the second run sends %d bytes", size)
	}
}

func TestEachHostGetsTheBinaryForItsProcessor(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "other")
	o.files("main.hcl", oneScroll)
	arch, machine := "arm64", "aarch64"
	if runtime.GOARCH == arch {
		arch, machine = "amd64", "x86_64"
	}
	o.program("hosts/other/bin/uname", "#!/bin/sh\necho Linux "+machine+"\n")
	bin, _ := harness.Binary()
	o.Must(os.MkdirAll(o.Dir+"/usr/bin", 0o755))
	o.Must(os.Link(bin, o.Dir+"/usr/bin/golem"))
	o.program("usr/lib/golem/golem_linux_"+arch, "#!/bin/sh\necho golem-far-end: ready 0-other\n")
	cmd := o.on("other", "plan")
	cmd.Path = o.Dir + "/usr/bin/golem"
	harness.Says(t, o.Finish(cmd).Stderr, "the binary for Linux "+machine+" is golem 0-other")
}

// sudoStandIn reads a password as sudo -S does, unless the host has none. Real sudo runs on the booted hosts.
const sudoStandIn = `#!/bin/sh
prompt=$4; shift 4
while [ -e password ]; do
  printf %s "$prompt" >&2; read -r typed || exit 1
  [ "$typed" = "$(cat password)" ] && break
  echo "Sorry, try again." >&2
done
exec "$@"
`

func TestSudoGetsItsPasswordOnlyIfItAsks(t *testing.T) {
	t.Parallel()
	o := threeTrees(t)
	for host := range strings.SplitSeq(three, ",") {
		o.program("hosts/"+host+"/bin/sudo", sudoStandIn)
		o.program("hosts/"+host+"/bin/id", "#!/bin/sh\necho 1000\n")
	}
	o.Write("hosts/web1/password", "it's secret")
	o.Write("hosts/web2/password", "it's secret")
	o.Write("hosts/db1/ssh", `tee -a received | sh -c "$1"`)
	harness.Says(t, o.apply(3, three, "--sudo").Stderr, "web1, web2 are left out: sudo wants a password, and there is no terminal to ask at hint: set GOLEM_SUDO_PASSWORD")

	cmd := o.on(three, "--sudo", "--parallel", "1", "apply", "--auto-approve")
	term := o.atTerminal(cmd)
	term.Await("Password for sudo on web1 and the other hosts: ")
	awaitNoEcho(t, term)
	term.TypeIn("it's secret\n")
	o.Ends(cmd, 0, term.Shown)
	if shown := term.Ended(); strings.Count(shown, "Password") != 1 || strings.Contains(shown, "it's secret") {
		t.Errorf("the password is asked for twice, or shown:\n%s", shown)
	}

	o.Write("hosts/web2/password", "another")
	o.Env = []string{"GOLEM_SUDO_PASSWORD=it's secret"}
	a := o.apply(3, three, "--sudo", "--var", "v=2")
	harness.Says(t, a.Stderr, "web2 is left out: sudo refused the password")
	o.has("web1,db1", "etc/one", "2\n")
	saysNot(t, o.Read("hosts/db1/received"), "it's secret")
}

// awaitNoEcho waits until a terminal hides what is typed.
func awaitNoEcho(t *testing.T, term *harness.Terminal) {
	t.Helper()
	for deadline := time.Now().Add(harness.Patience); time.Now().Before(deadline); time.Sleep(5 * time.Millisecond) {
		modes, err := unix.IoctlGetTermios(int(term.Tty.Fd()), unix.TCGETS)
		if harness.NoError(t, err); modes.Lflag&unix.ECHO == 0 {
			return
		}
	}
	t.Fatal("the terminal still shows what is typed")
}

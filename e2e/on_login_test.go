package e2e

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// farEndSays is a host that plays along until golem should run, and then answers with a shell command.
func farEndSays(t *testing.T, answer string) string {
	t.Helper()
	version := strings.Fields(call{}.must(t, 0, "version").stdout)[1]
	return `echo "golem-far-end: system $(uname -s -m)"; read x; echo "golem-far-end: ready ` + version + `"; ` + answer
}

func TestAHostThatMisbehavesIsToldAndTheOthersGoOn(t *testing.T) {
	t.Parallel()
	o := newOffice(t, "greets", "newer", "liar")
	o.files("main.hcl", oneScroll)
	o.write("hosts/greets/ssh", `printf 'Welcome\nno line break'; echo a warning >&2; exec sh -c "$1"`)
	o.write("hosts/liar/tree/etc/hostname", "../db1\n")
	o.there(0, "newer", "apply", "--auto-approve", o.repo)
	journal := []byte(o.read("hosts/newer/state/planroom.db"))
	journal[62] = 3 // the schema's version
	o.write("hosts/newer/state/planroom.db", string(journal))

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
			o.write("hosts/"+h.name+"/ssh", h.ssh)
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
	saysNot(t, a.stdout+a.stderr, "\x1b")
	o.has("greets", "etc/one", "1\n")
	o.want(1, "mute", "plan") // 2 is not taken for changes
}

func TestGolemIsSentOnceToWhereItMayRun(t *testing.T) {
	t.Parallel()
	if !mountable() {
		t.Skip("only root can mount a disk that is full, or where no program may run")
	}
	o := newOffice(t, "web1", "noexec", "nowhere", "full")
	o.files("main.hcl", oneScroll)
	for dir, m := range map[string]struct {
		flags uintptr
		size  string
	}{"noexec/state": {unix.MS_NOEXEC, "9m"}, "nowhere/state": {unix.MS_NOEXEC, "9m"}, "nowhere/cache": {unix.MS_NOEXEC, "9m"}, "full/state": {0, "1m"}} {
		path := filepath.Join(o.dir, "hosts", dir)
		o.must(os.Mkdir(path, 0o700))
		o.must(unix.Mount("tmpfs", path, "tmpfs", m.flags, "mode=0700,size="+m.size))
		t.Cleanup(func() { o.must(unix.Unmount(path, unix.MNT_DETACH)) })
	}
	for _, host := range []string{"web1", "noexec", "nowhere", "full"} {
		o.write("hosts/"+host+"/bare", "")
	}
	a := o.want(1, "web1,noexec,nowhere,full", "plan")
	says(t, a.stdout, "== web1, noexec")
	says(t, a.stderr, "nowhere is left out: no program may run in state/planroom.db.bin (noexec)")
	says(t, a.stderr, "No space left on device; cannot store golem in state/planroom.db.bin hint: make room")
	name, _ := storedName()
	written, _ := filepath.Glob(o.dir + "/hosts/*/[cs]*/*/*")
	journals, _ := filepath.Glob(o.dir + "/hosts/*/state/planroom.db")
	want := o.dir + "/hosts/noexec/cache/golem/" + name + " " + o.dir + "/hosts/web1/state/planroom.db.bin/" + name
	if got := strings.Join(append(written, journals...), " "); got != want {
		t.Errorf("a plan wrote %s, want %s", got, want)
	}

	o.write("hosts/web1/ssh", `tee received | sh -c "$1"`)
	o.apply(0, "web1")
	if size := len(o.read("hosts/web1/received")); size > 100_000 {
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
	bin, _ := built()
	o.must(os.MkdirAll(o.dir+"/usr/bin", 0o755))
	o.must(os.Link(bin, o.dir+"/usr/bin/golem"))
	o.program("usr/lib/golem/golem_linux_"+arch, "#!/bin/sh\necho golem-far-end: ready 0-other\n")
	cmd := o.on("other", "plan")
	cmd.Path = o.dir + "/usr/bin/golem"
	says(t, o.finish(cmd).stderr, "the binary for Linux "+machine+" is golem 0-other")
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
	o.write("hosts/web1/password", "it's secret")
	o.write("hosts/web2/password", "it's secret")
	o.write("hosts/db1/ssh", `tee -a received | sh -c "$1"`)
	says(t, o.apply(3, three, "--sudo").stderr, "web1, web2 are left out: sudo wants a password, and there is no terminal to ask at hint: set GOLEM_SUDO_PASSWORD")

	cmd := o.on(three, "--sudo", "--parallel", "1", "apply", "--auto-approve")
	term := o.atTerminal(cmd)
	term.await("Password for sudo on web1 and the other hosts: ")
	awaitNoEcho(t, term)
	term.typeIn("it's secret\n")
	o.ends(cmd, 0, term.shown)
	if shown := term.ended(); strings.Count(shown, "Password") != 1 || strings.Contains(shown, "it's secret") {
		t.Errorf("the password is asked for twice, or shown:\n%s", shown)
	}

	o.write("hosts/web2/password", "another")
	o.env = []string{"GOLEM_SUDO_PASSWORD=it's secret"}
	a := o.apply(3, three, "--sudo", "--var", "v=2")
	says(t, a.stderr, "web2 is left out: sudo refused the password")
	o.has("web1,db1", "etc/one", "2\n")
	saysNot(t, o.read("hosts/db1/received"), "it's secret")
}

// awaitNoEcho waits until a terminal hides what is typed.
func awaitNoEcho(t *testing.T, term *terminal) {
	t.Helper()
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); time.Sleep(5 * time.Millisecond) {
		modes, err := unix.IoctlGetTermios(int(term.tty.Fd()), unix.TCGETS)
		if noError(t, err); modes.Lflag&unix.ECHO == 0 {
			return
		}
	}
	t.Fatal("the terminal still shows what is typed")
}

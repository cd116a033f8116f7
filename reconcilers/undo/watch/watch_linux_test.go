package watch

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
)

// golemWord has the test binary play a golem that watches a script.
const golemWord = "play-golem"

// mapperWord has the test binary play a program that writes to a file through a mapping.
const mapperWord = "play-mapper"

// writeThroughMapping maps a file, closes it, and later changes its first byte to 1.
func writeThroughMapping(name string) error {
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	data, err := unix.Mmap(int(f.Fd()), 0, 1, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	time.Sleep(20 * checkEvery) // long enough for the listener to look for writers
	data[0] = '1'
	return nil
}

func TestMain(m *testing.M) {
	if code, did := Inside(os.Args); did {
		os.Exit(code)
	}
	if len(os.Args) == 3 && os.Args[1] == mapperWord {
		if err := writeThroughMapping(os.Args[2]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	if len(os.Args) == 5 && os.Args[1] == golemWord {
		h, err := host.OpenHost(os.Args[2])
		if err == nil {
			h.Running = os.Args[3] + ".running"
			if err = Probe(h); err == nil {
				_, err = Run(context.Background(), h, script(h, os.Args[4]), os.Args[3], Options{})
			}
		}
		fmt.Println(err)
		os.Exit(0)
	}
	os.Exit(m.Run())
}

// A box is a file tree in which scripts are watched.
type box struct {
	*testing.T
	h   *host.Host
	log string
}

func newBox(t *testing.T, setUp string) *box {
	t.Parallel()
	h, err := host.OpenHost(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { h.Close() })
	h.Running = filepath.Join(t.TempDir(), "journal.running")
	if err := Probe(h); err != nil && os.Geteuid() != 0 {
		t.Skip("watching takes root: ", err)
	}
	b := &box{t, h, h.Running + ".log"}
	b.sh(setUp)
	return b
}

func script(h *host.Host, text string) host.Command {
	return host.Command{Argv: []string{"sh", "-ec", text}, Dir: h.Root, Changes: true, Timeout: time.Minute}
}

func (b *box) check(err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

// sh runs a script unwatched.
func (b *box) sh(text string) {
	b.Helper()
	cmd := exec.Command("sh", "-ec", text)
	cmd.Dir = b.h.Root
	if out, err := cmd.CombinedOutput(); err != nil {
		b.Fatalf("%v: %s", err, out)
	}
}

func (b *box) watch(text string, o Options) Result {
	b.Helper()
	r, err := Run(b.Context(), b.h, script(b.h, text), b.log, o)
	b.check(err)
	return r
}

func (b *box) spell(n host.Node) string {
	switch {
	case n.Type == host.Absent:
		return "-"
	case n.Type == host.Link:
		return "@" + string(n.Target)
	case n.Src == nil:
		return string(n.Type)
	}
	src, err := n.Src()
	b.check(err)
	defer src.Close()
	data, err := io.ReadAll(src)
	b.check(err)
	return strings.Join(strings.Fields(string(data)), "+")
}

// wants compares the log with lines of "path before after author".
func (b *box) wants(want ...string) *Log {
	b.Helper()
	l, err := Finish(b.h, b.log)
	b.check(err)
	var got []string
	for _, c := range l.Changes {
		got = append(got, strings.TrimSpace(strings.Join([]string{c.Path, b.spell(c.Before), b.spell(c.After), c.Author}, " ")))
	}
	slices.Sort(got)
	if slices.Sort(want); !slices.Equal(got, want) {
		b.Errorf("the log has\n%s\nwant\n%s\ngaps: %q", strings.Join(got, "\n"), strings.Join(want, "\n"), l.Gaps)
	}
	return l
}

func (b *box) await(name string) {
	b.Helper()
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(5 * time.Millisecond) {
		if _, err := os.Lstat(filepath.Join(b.h.Root, name)); err == nil {
			return
		}
	}
	b.Fatalf("%s does not appear", name)
}

// listener returns the process that has the box's log open; 0 for none.
func (b *box) listener() int {
	fds, _ := filepath.Glob("/proc/[0-9]*/fd/*")
	for _, fd := range fds {
		pid, _ := strconv.Atoi(strings.Split(fd, "/")[2])
		if to, _ := os.Readlink(fd); to == b.log && pid != os.Getpid() {
			if name, _ := os.ReadFile(process(pid).file("cmdline")); string(name) == listenerName+"\x00" {
				return pid
			}
		}
	}
	return 0
}

func TestEachPathThatACommandChangesIsLoggedWithItsPreviousState(t *testing.T) {
	b := newBox(t, `for f in edited gone mode target time same over fd; do echo $f >$f; done; ln -s target link; ln -s made dangling
		mkdir -p tree/sub empty full; echo deep >tree/sub/f; echo x >full/x; ln -s full via; touch -d yesterday time mode`)

	b.watch(`echo more >>edited; rm gone; chmod 600 mode; echo through >link; echo new >dangling; touch -c time; cat same
			echo tmp >tmp; mv tmp over; mv tree moved; rmdir empty; rmdir full || true; mkdir -p full a/b; ln -s x via/l; mkfifo pipe
			exec 5<fd; chmod 600 /proc/self/fd/5; echo >/dev/null`, Options{})
	l := b.wants("/edited edited edited+more", "/gone gone -", "/mode mode mode", "/target target through", "/made - new", "/time time time",
		"/over over tmp", "/tree directory -", "/tree/sub directory -", "/tree/sub/f deep -", "/moved - directory", "/moved/sub - directory",
		"/moved/sub/f - deep", "/empty directory -", "/a - directory", "/a/b - directory", "/full/l - @x", "/pipe - special", "/fd fd fd")
	if len(l.Gaps) > 0 {
		t.Errorf("gaps: %q", l.Gaps)
	}
}

func TestWritesOfOtherProgramsAreNotRecorded(t *testing.T) {
	b := newBox(t, "true")
	go func() {
		b.await("began")
		os.WriteFile(b.h.Root+"/theirs", nil, 0o644)
	}()
	b.watch("echo 1 >began; until [ -e theirs ]; do sleep 0.01; done", Options{})
	b.wants("/began - 1")
}

func TestALineThatOthersAddIsNotAttributedToTheCommand(t *testing.T) {
	b := newBox(t, "echo 0 >shared; mkfifo go")
	go func() {
		for {
			if log, _ := os.ReadFile(b.log); strings.Contains(string(log), `"result":true`) {
				break
			}
			time.Sleep(5 * time.Millisecond)
		}
		b.sh("echo theirs >>shared; echo >go")
	}()
	b.watch("echo ours >>shared; cat go", Options{})
	b.wants("/shared 0 0+ours")
}

func TestAWriteThroughANewHardLinkIsRecordedForTheOldPath(t *testing.T) {
	b := newBox(t, "echo 0 >old; echo 0 >opened; echo 0 >far; ln -s far near; mkdir skipped")
	b.watch(`ln old new; ln new newer; echo ours >>newer
		ln -L near skipped/name; echo ours >>skipped/name
		ln opened name; exec 3>>name; sleep 0.2; echo ours >&3`, // long enough for the listener to look for writers
		Options{Skip: []string{"/skipped"}})
	b.wants("/old 0 0+ours", "/new - 0+ours", "/newer - 0+ours", "/far 0 0+ours", "/opened 0 0+ours", "/name - 0+ours")
}

func TestAWriteThroughAMappingOfAClosedFileIsRecorded(t *testing.T) {
	b := newBox(t, "echo 0 >plain; echo 0 >'two\nlines'")
	self, err := os.Executable()
	b.check(err)
	b.watch(fmt.Sprintf("%s %s plain; %[1]s %[2]s 'two\nlines'", self, mapperWord), Options{})
	b.wants("/plain 0 1", "/two\nlines 0 1")
}

func TestAFileThatIsOnlyHardLinkedIsNotCopied(t *testing.T) {
	b := newBox(t, "echo larger than the limit >cached")
	b.watch("ln cached installed; ln cached gone; rm gone", Options{MaxSize: 4, Strict: true})
	if l := b.wants("/installed - larger+than+the+limit"); len(l.Gaps) > 0 {
		t.Errorf("gaps: %q", l.Gaps)
	}
}

func TestWritesToOneFileAreLoggedSeparatelyPerValueOfTheAuthorVariable(t *testing.T) {
	b := newBox(t, "echo 0 >shared; echo 0 >listed; echo 0 >edited; echo 0 >foreign; mkdir cache")
	b.watch(`BY=a sh -c 'echo a >>shared; env -i sh -c "echo a >cleared"; echo a >edited; true'; BY=b sh -c 'echo b >>shared; echo b >cache/f'
		echo 1 >unpacked; mkdir dir.new; mv dir.new dir; rm listed; echo 1 >foreign.new; mv foreign.new foreign`,
		Options{Author: "BY", Skip: []string{"/cache"}, SkipFiles: []string{"/listed", "/edited"}, SkipSuffixes: []string{".new"}})
	b.wants("/shared 0 0+a a", "/shared 0+a 0+a+b b", "/cleared - a a", "/edited 0 a a", "/dir - directory", "/foreign 0 1")
}

func TestACommandRunsAsItsUser(t *testing.T) {
	b := newBox(t, "chmod 777 . ..")
	c := script(b.h, "id -u >id")
	c.As = &host.Credentials{UID: 4242, GID: 4242}
	_, err := Run(t.Context(), b.h, c, b.log, Options{})
	b.check(err)
	b.wants("/id - 4242")
}

func TestABackgroundProcessIsReportedAndKeepsWorking(t *testing.T) {
	b := newBox(t, "mkfifo go")
	r := b.watch("(read x <go; echo late >late) >/dev/null 2>&1 &", Options{})
	if len(r.Left) != 1 || !strings.HasPrefix(r.Left[0], "sh (process ") {
		t.Errorf("left running: %q", r.Left)
	}
	b.sh("echo >go")
	b.await("late")
	b.wants()
}

func TestAKilledListenerIsReplaced(t *testing.T) {
	b := newBox(t, "for i in $(seq 300); do echo old >f$i; done")
	done, kills := make(chan struct{}), make(chan int)
	go func() {
		for n := 0; ; time.Sleep(time.Millisecond) {
			select {
			case <-done:
				kills <- n
				return
			default:
			}
			if pid := b.listener(); pid != 0 && n < 20 && unix.Kill(pid, unix.SIGKILL) == nil {
				if n++; n == 3 {
					os.WriteFile(b.h.Root+"/killed", nil, 0o644)
				}
			}
		}
	}()
	b.watch("for i in $(seq 300); do echo new >f$i; done; until [ -e killed ]; do echo >/dev/null; done", Options{})
	close(done)
	t.Log(<-kills, "listeners were killed")
	var want []string
	for i := range 300 {
		want = append(want, fmt.Sprintf("/f%d old new", i+1))
	}
	b.wants(want...)
}

func TestTheSeccompListenerKeepsRunningAfterGolemDies(t *testing.T) {
	b := newBox(t, "echo old >f; mkfifo go")
	golem := exec.Command("/proc/self/exe", golemWord, b.h.Root, b.log, "echo 1 >began; read x <go; echo new >f")
	b.check(golem.Start())
	b.await("began")
	b.check(golem.Process.Kill())
	golem.Wait()
	b.sh("echo >go")
	b.wants("/began - 1", "/f old new")
	b.sh("echo later >f")
	b.wants("/began - 1", "/f old new")
}

func TestATruncatedLogKeepsItsCompleteEntries(t *testing.T) {
	b := newBox(t, "echo old >f; echo old >g")
	b.watch("exec 3>f 4>g; echo new >&3; echo new >&4", Options{})
	whole, err := os.ReadFile(b.log)
	b.check(err)
	first := strings.Index(string(whole), "old\n") + 4
	second := strings.LastIndex(string(whole), "old\n") + 4
	for size := range len(whole) {
		b.check(os.WriteFile(b.log, whole[:size], 0o600))
		switch {
		case size < first:
			b.wants()
		case size < second:
			b.wants("/f old new")
		default:
			b.wants("/f old new", "/g old new")
		}
	}

	// Without a result, a later edit cannot be told from the command's.
	b.check(os.WriteFile(b.log, whole[:second], 0o600))
	b.sh("echo later >>g; touch -d tomorrow g")
	if l := b.wants("/f old new"); len(l.Gaps) != 1 {
		t.Errorf("gaps: %q", l.Gaps)
	}
}

func TestOnAFullDiskAChangeIsReportedAsUnrecordedOrRefused(t *testing.T) {
	b := newBox(t, "head -c 1000000 /dev/zero >big; cp big big2; echo old >small")
	disk := t.TempDir()
	b.check(unix.Mount("tmpfs", disk, "tmpfs", 0, "size=64k"))
	t.Cleanup(func() { unix.Unmount(disk, unix.MNT_DETACH) })
	b.log = disk + "/log"
	b.watch("rm big; echo new >small", Options{})
	if l := b.wants("/small old new"); len(l.Gaps) != 1 || !strings.Contains(l.Gaps[0], "/big") {
		t.Errorf("gaps: %q", l.Gaps)
	}
	_, err := Run(t.Context(), b.h, script(b.h, "rm big2"), b.log, Options{Strict: true})
	if err == nil || !strings.Contains(err.Error(), "No space left") {
		t.Errorf("a strict watch lets the original go: %v", err)
	}
	b.sh("test -s big2")
}

func TestTheListenerSavesALargeFileWithoutHoldingItInMemory(t *testing.T) {
	const size = 96 << 20
	b := newBox(t, fmt.Sprintf("truncate -s %d big; mkfifo go", size))
	peak := make(chan int)
	go func() {
		b.await("removed")
		status, _ := os.ReadFile(process(b.listener()).file("status"))
		_, rest, _ := strings.Cut(string(status), "VmHWM:")
		var kB int
		fmt.Sscan(rest, &kB)
		os.WriteFile(b.h.Root+"/go", []byte("\n"), 0o644)
		peak <- kB << 10
	}()
	b.watch("rm big; mkdir removed; read x <go", Options{})
	if got := <-peak; got == 0 || got > size/3 {
		t.Errorf("the listener took %d bytes for a file of %d", got, size)
	}
}

func TestRecordAppendsAChangeMadeByGolemToTheLog(t *testing.T) {
	b := newBox(t, "echo 0 >f")
	b.watch("echo 1 >f", Options{})
	b.check(Record(b.h, b.log, "golem", []string{"/f"}, func() error { return os.Remove(b.h.Root + "/f") }))
	b.wants("/f 0 1", "/f 1 - golem")
}

func TestProbeFailsInAProcessThatIsAlreadyWatched(t *testing.T) {
	b := newBox(t, "true")
	self, err := os.Executable()
	b.check(err)
	r := b.watch(fmt.Sprintf("%s %s . %s true", self, golemWord, b.log+"2"), Options{})
	if !strings.Contains(string(r.Stdout), "already watches") {
		t.Errorf("the probe says: %s", r.Stdout)
	}
}

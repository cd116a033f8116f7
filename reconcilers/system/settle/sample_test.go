package settle

import (
	"encoding/binary"
	"io"
	"maps"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golem/reconcilers/host/proc"
)

// sampleTree writes the files of one process, 7, in a child of its unit's control group, and samples it.
func sampleTree(t *testing.T, changes map[string]string) Sample {
	const timeAt = 16
	files := map[string]string{
		"unit/cgroup.procs": "\n", "unit/child/cgroup.procs": "7\n", "proc/timer_list": "event_handler: hrtimer_interrupt\n",
		"proc/7/exe": "-> /usr/sbin/web (deleted)", "proc/7/fd/0": "-> /dev/null",
		"proc/7/task/7/stat": "7 (web) S" + strings.Repeat(" 1", 30), "proc/7/task/7/schedstat": "90 80 4\n", "proc/7/task/7/children": " ",
		"proc/7/task/7/syscall": "232 0x3 0x0 0x1 0xffffffff 0x0 0x0 0x1 0x2\n",
		"proc/7/task/7/mem":     string(binary.NativeEndian.AppendUint64(binary.NativeEndian.AppendUint64(make([]byte, timeAt), 2), 500)),
		"proc/7/timers":         "-> /dev/null",
	}
	maps.Copy(files, changes)
	root := writeTree(t, files)
	return Sampler{Root: root, Cgroup: root + "/unit"}.Sample(&Watch{})
}

// writeTree writes files into a new directory. A text that begins with "-> " is a link, and "" leaves the file out.
func writeTree(t *testing.T, files map[string]string) (root string) {
	root = t.TempDir()
	for name, text := range files {
		file := filepath.Join(root, name)
		err := os.MkdirAll(filepath.Dir(file), 0o755)
		if target, isLink := strings.CutPrefix(text, "-> "); err == nil && isLink {
			err = os.Symlink(target, file)
		} else if err == nil && text != "" {
			err = os.WriteFile(file, []byte(text), 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func TestASampleHasEachThreadsCallAndTimeout(t *testing.T) {
	for call, want := range map[string]Wait{
		"232 0x3 0x0 0x1 0xffffffffffffffff 0x0 0x0": {Epoll, Forever},
		"7 0x3 0x1 0xc8 0x0 0x0 0x0":                 {Poll, 200 * time.Millisecond},
		"23 0x1 0x0 0x0 0x0 0x10 0x0":                {Select, 2*time.Second + 500*time.Microsecond},
		"230 0x0 0x0 0x10 0x0 0x0 0x0":               {Sleep, 2*time.Second + 500},
		"202 0x1 0x80 0x0 0x0 0x0 0x0":               {Futex, Forever},
		"230 0x0 0x0 0x9999 0x0 0x0 0x0":             {}, // the memory is unreadable
		"61 0x1 0x0 0x0 0x0 0x0 0x0":                 {},
		"running":                                    {},
	} {
		s := sampleTree(t, map[string]string{"proc/7/task/7/syscall": call})
		if s.Threads[7] != (Thread{7, want, 4}) || s.Processes[7].Program != "web" {
			t.Errorf("%s gives %+v, want %v", call, s, want)
		}
	}
	if s := sampleTree(t, map[string]string{"proc/7/task/7/syscall": "202 0x1 0x189 0x0 0x10 0x0 0x0"}); s.Threads[7].Timeout >= 0 {
		t.Errorf("a deadline in 1970 gives %+v", s)
	}
}

func TestASampleHasTimersAndZombies(t *testing.T) {
	const alarm = "hrtimer_wakeup\n #1: <0>, it_real_fn, S:01\n # expires at 9-9 nsecs [in 2000000000 to 2000000000 nsecs]\n"
	for name, c := range map[string]struct {
		files map[string]string
		want  Wakers
	}{
		"at rest":           {nil, Wakers{NextTimer: Forever}},
		"an alarm":          {map[string]string{"proc/timer_list": alarm}, Wakers{NextTimer: 2 * time.Second}},
		"hidden alarms":     {map[string]string{"proc/timer_list": ""}, Wakers{}},
		"a POSIX timer":     {map[string]string{"proc/7/timers": "ID: 0\n"}, Wakers{}},
		"a timerfd":         {map[string]string{"proc/7/fd/3": "-> anon_inode:[timerfd]", "proc/7/fdinfo/3": "it_value: (1, 5)\n"}, Wakers{NextTimer: time.Second + 5}},
		"an unarmed one":    {map[string]string{"proc/7/fd/3": "-> anon_inode:[timerfd]", "proc/7/fdinfo/3": "it_value: (0, 0)\n"}, Wakers{NextTimer: Forever}},
		"a zombie":          {map[string]string{"proc/7/task/7/children": "8 "}, Wakers{NextTimer: Forever, HasZombie: true}},
		"an unknown socket": {map[string]string{"proc/7/fd/3": "-> socket:[0x]"}, Wakers{NextTimer: Forever, Sockets: Sockets{HasOutgoing: true}}},
	} {
		if got := sampleTree(t, c.files).Wakers; got == nil || *got != c.want {
			t.Errorf("%s gives %+v, want %+v", name, got, c.want)
		}
	}
}

func TestOnlyALivingLoginMayBeAChildOutsideTheUnit(t *testing.T) {
	const session = "0::/user.slice/user-0.slice/session-7.scope\n"
	for child, isDoubt := range map[[2]string]bool{{"S", session}: false, {"Z", session}: true, {"S", "0::/system.slice/job.scope\n"}: true} {
		s := sampleTree(t, map[string]string{
			"proc/7/task/7/children": "8 ", "proc/8/stat": "8 (sshd) " + child[0] + strings.Repeat(" 1", 30), "proc/8/cgroup": child[1],
		})
		if s.Wakers == nil || s.Wakers.HasZombie != isDoubt {
			t.Errorf("%q gives %+v", child, s.Wakers)
		}
	}
}

func TestAnUnreadableOrStoppedProcessIsNoEvidence(t *testing.T) {
	for _, change := range []map[string]string{
		{"unit/cgroup.procs": ""},
		{"proc/7/exe": ""},
		{"proc/7/fd/0": ""},
		{"proc/7/timers": ""},
		{"proc/7/task/7/children": ""},
		{"proc/7/task/7/syscall": ""},
		{"proc/7/task/7/stat": ""},
		{"proc/7/task/7/schedstat": "0 0 0\n"},
		{"proc/7/task/7/stat": "7 (web) T" + strings.Repeat(" 1", 30)},
	} {
		if s := sampleTree(t, change); s.Wakers != nil {
			t.Errorf("%q gives %+v", change, s)
		}
	}
	if (Sampler{Root: t.TempDir()}).IsSupported(1) {
		t.Error("a host without /proc is supported")
	}
}

func TestOnlyRecentKernelsOnAmd64AreKnown(t *testing.T) {
	for system, want := range map[[2]string]bool{
		{"amd64", "6.1.0-28-amd64\n"}: true, {"amd64", "5.10.0"}: true, {"amd64", "4.4.0"}: false, {"amd64", ""}: false, {"arm64", "6.1.0"}: false,
	} {
		if isKnownSystem(system[0], system[1]) != want {
			t.Errorf("%q: want %t", system, want)
		}
	}
}

func TestSocketsAreListenersClientsOrOutgoing(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("it asks Linux about sockets")
	}
	// opened returns the descriptors that a call adds to this process.
	opened := func(open func() (io.Closer, error)) []proc.Descriptor {
		before := proc.Of(os.Getpid()).Descriptors(0)
		socket, err := open()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { socket.Close() })
		return slices.DeleteFunc(proc.Of(os.Getpid()).Descriptors(0), func(d proc.Descriptor) bool { return slices.Contains(before, d) })
	}
	t.Chdir(t.TempDir()) // a socket's path must be short
	for network, address := range map[string]string{"tcp": "127.0.0.1:0", "unix": "socket"} {
		var l net.Listener
		listener := opened(func() (_ io.Closer, err error) { l, err = net.Listen(network, address); return l, err })
		dialed := opened(func() (io.Closer, error) { return net.Dial(network, l.Addr().String()) })
		accepted := opened(func() (io.Closer, error) { return l.Accept() })
		if network == "tcp" {
			listener = append(listener, opened(func() (io.Closer, error) {
				unbound, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
				return os.NewFile(uintptr(unbound), "unbound"), err
			})...)
		}
		got := []Sockets{socketsAmong(listener), socketsAmong(append(listener, accepted...)), socketsAmong(dialed)}
		if want := []Sockets{{Listens: true}, {Listens: true, HasClients: true}, {HasOutgoing: true}}; !slices.Equal(got, want) {
			t.Errorf("%s: got %+v, want %+v", network, got, want)
		}
	}
}

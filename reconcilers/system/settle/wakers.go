package settle

import (
	"fmt"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"golem/internal/pattern"
	"golem/reconcilers/host/proc"
	"golem/reconcilers/host/sockdiag"
)

// wakersOf reads the timers, children and sockets of a sample's processes. It returns nil if a part is unreadable.
func (r Sampler) wakersOf(s Sample) *Wakers {
	w := &Wakers{NextTimer: nextAlarm(r.read("timer_list"))}
	var open []proc.Descriptor
	for pid := range s.Processes {
		p := proc.Under(r.Root, pid)
		timers, err := os.ReadFile(p.Path("timers"))
		descriptors := p.Descriptors(0)
		if err != nil || len(descriptors) == 0 {
			return nil
		}
		if len(timers) > 0 { // the kernel does not say when a POSIX timer fires
			w.NextTimer = 0
		}
		for _, d := range descriptors {
			if strings.Contains(d.Target, "[timerfd]") {
				w.NextTimer = min(w.NextTimer, nextTick(p.Read("fdinfo/"+path.Base(d.Link))))
			}
		}
		open = append(open, descriptors...)
	}
	for id, t := range s.Threads {
		children, err := os.ReadFile(proc.Under(r.Root, t.PID).Path(fmt.Sprintf("task/%d/children", id)))
		if err != nil {
			return nil
		}
		for _, child := range numbersIn(string(children)) {
			_, isInUnit := s.Processes[child] // a control group lists no zombie
			w.HasZombie = w.HasZombie || (!isInUnit && !isLogin(proc.Under(r.Root, child)))
		}
	}
	w.Sockets = socketsAmong(open)
	return w
}

// isLogin reports whether a process lives in a login's session. sshd keeps such a child for each client.
func isLogin(p proc.Process) bool {
	stat, exists := p.Stat()
	return exists && !stat.IsZombie && sessionScope().MatchString(p.Read("cgroup"))
}

var (
	sessionScope = pattern.Of(`(?m)/session-\w+\.scope$`)
	alarm        = pattern.Of(`it_real_fn.*\n(?:.*\[in (-?\d+))?`)
	timerfdTime  = pattern.Of(`it_value: \((\d+), (\d+)\)`)
)

// nextAlarm returns the time until the first alarm in /proc/timer_list. The kernel does not say whose alarm that is.
func nextAlarm(list string) time.Duration {
	if !strings.Contains(list, "hrtimer_") { // a container may hide the file, and a kernel its symbols
		return 0
	}
	next := Forever
	for _, match := range alarm().FindAllStringSubmatch(list, -1) {
		nanoseconds, _ := strconv.ParseInt(match[1], 10, 64) // an unknown time counts as now
		next = min(next, time.Duration(nanoseconds))
	}
	return next
}

// nextTick returns the time until a timerfd fires, given its fdinfo.
func nextTick(info string) time.Duration {
	match := timerfdTime().FindStringSubmatch(info)
	if match == nil {
		return 0
	}
	left, err := time.ParseDuration(match[1] + "s" + match[2] + "ns")
	if err != nil || left == 0 { // centuries away, or not armed
		return Forever
	}
	return left
}

// HasClients reports whether the unit has accepted a connection that is still open.
func (r Sampler) HasClients() bool {
	var open []proc.Descriptor
	pids, _ := r.PIDs() // with a part of them unreadable, no sample settles
	for _, pid := range pids {
		open = append(open, proc.Under(r.Root, pid).Descriptors(0)...)
	}
	return len(open) > 0 && socketsAmong(open).HasClients
}

// socketsAmong sums up the sockets among a unit's descriptors. One that golem cannot place counts as outgoing.
func socketsAmong(open []proc.Descriptor) (s Sockets) {
	own := map[string]string{} // a path in /proc for each socket
	for _, d := range open {
		if strings.HasPrefix(d.Target, "socket:") {
			own[d.Target] = d.Link
		}
	}
	local, internet := sockdiag.Unix(), map[string]sockdiag.InternetSocket{}
	var ports []uint16
	var paths []string
	for _, socket := range sockdiag.Internet(sockdiag.InUse) {
		if internet[socket.Link] = socket; own[socket.Link] != "" && socket.State == sockdiag.Listening {
			ports = append(ports, socket.Local.Port())
		}
	}
	for link := range own {
		if local[link].State == sockdiag.Listening {
			paths = append(paths, local[link].Name)
		}
	}
	for link, file := range own {
		u, isLocal := local[link]
		staysInside := u.Peer == "" || own[u.Peer] != ""
		switch i := internet[link]; {
		case i.Listens() || u.State == sockdiag.Listening:
			s.Listens = true
		case i.Protocol == "tcp" && slices.Contains(ports, i.Local.Port()), isLocal && slices.Contains(paths, u.Name):
			s.HasClients = true
		case isLocal && (staysInside || strings.HasPrefix(local[u.Peer].Name, "/run/systemd/")):
		case protocolOf(file) == "NETLINK": // a name server learns of new addresses from the kernel
		case i.Protocol == "" && len(ports) > 0 && strings.HasPrefix(protocolOf(file), "TCP"): // never bound, like one of Apache's
		default:
			s.HasOutgoing = true
		}
	}
	return s
}

// protocolOf returns the kernel's name for the protocol of a socket's descriptor, like "TCPv6", or "".
func protocolOf(descriptor string) string {
	name := make([]byte, 32)
	n, err := unix.Getxattr(descriptor, "system.sockprotoname", name)
	if err != nil {
		return ""
	}
	return unix.ByteSliceToString(name[:n])
}

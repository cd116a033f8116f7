package effect

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// An openDetector uses inotify to detect that any process opens a watched file. Its methods accept a nil receiver.
type openDetector struct{ fd int }

// detectOpens returns nil if inotify cannot watch all files, as when one of them was removed.
func detectOpens(files []string) *openDetector {
	if len(files) == 0 {
		return nil
	}
	fd, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
	if err != nil {
		return nil
	}
	d := &openDetector{fd}
	for _, file := range files {
		if _, err := unix.InotifyAddWatch(fd, file, unix.IN_OPEN|unix.IN_ONESHOT); err != nil {
			d.close()
			return nil
		}
	}
	return d
}

// sawNone reports whether it is certain that no file was opened.
func (d *openDetector) sawNone() bool {
	if d == nil {
		return false
	}
	_, err := unix.Read(d.fd, make([]byte, 4096))
	return errors.Is(err, unix.EAGAIN)
}

// close does not wait for the kernel, which takes several milliseconds to release inotify's watches.
func (d *openDetector) close() {
	if d != nil {
		go func() { _ = unix.Close(d.fd) }()
	}
}

// isCreatedAfter is false if the file system does not record when a file was created.
func isCreatedAfter(file string, t time.Time) bool {
	var st unix.Statx_t
	return unix.Statx(unix.AT_FDCWD, file, 0, unix.STATX_BTIME, &st) == nil && time.Unix(st.Btime.Sec, int64(st.Btime.Nsec)).After(t)
}

// listeningSockets maps names like "socket:[4711]" to ports; nil if the kernel does not answer. It uses sock_diag(7),
// because reading /proc/net/tcp takes milliseconds, and far longer on a host with many connections.
func listeningSockets() map[string]string {
	const listening, unconnected, firstEphemeralPort = 1 << 10, 1 << 7, 32768
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return nil
	}
	defer unix.Close(fd)
	all := map[string]string{}
	for family, addressSize := range map[byte]int{unix.AF_INET: 4, unix.AF_INET6: 16} {
		for protocol, sockets := range map[string][][]byte{
			"tcp": dumpSockets(fd, family, unix.IPPROTO_TCP, listening), "udp": dumpSockets(fd, family, unix.IPPROTO_UDP, unconnected),
		} {
			for _, s := range sockets {
				address, _ := netip.AddrFromSlice(s[8 : 8+addressSize])
				number, name := binary.BigEndian.Uint16(s[4:]), fmt.Sprintf("socket:[%d]", binary.NativeEndian.Uint32(s[68:]))
				switch {
				case protocol == "udp" && number >= firstEphemeralPort: // probably a client's socket
				case address.IsUnspecified():
					all[name] = fmt.Sprintf("%d/%s", number, protocol)
				default:
					all[name] = fmt.Sprintf("%s/%s", netip.AddrPortFrom(address.Unmap(), number), protocol)
				}
			}
		}
	}
	return all
}

// dumpSockets sends a struct inet_diag_req_v2, and returns a struct inet_diag_msg for each socket in some states.
func dumpSockets(fd int, family, protocol byte, states uint32) (sockets [][]byte) {
	const requestSize, answerSize = unix.NLMSG_HDRLEN + 56, 72
	request := make([]byte, requestSize)
	binary.NativeEndian.PutUint32(request, requestSize)
	binary.NativeEndian.PutUint16(request[4:], unix.SOCK_DIAG_BY_FAMILY)
	binary.NativeEndian.PutUint16(request[6:], unix.NLM_F_REQUEST|unix.NLM_F_DUMP)
	request[16], request[17] = family, protocol
	binary.NativeEndian.PutUint32(request[20:], states)
	if _, err := unix.Write(fd, request); err != nil {
		return nil
	}
	for {
		answer := make([]byte, 32<<10)
		n, _, err := unix.Recvfrom(fd, answer, unix.MSG_DONTWAIT)
		if err != nil {
			return sockets
		}
		messages, _ := syscall.ParseNetlinkMessage(answer[:n]) // a malformed answer has no sockets
		for _, m := range messages {
			if m.Header.Type != unix.SOCK_DIAG_BY_FAMILY || len(m.Data) < answerSize { // the end, or an error
				return sockets
			}
			sockets = append(sockets, m.Data)
		}
	}
}

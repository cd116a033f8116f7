package sockdiag

import (
	"encoding/binary"
	"syscall"

	"golang.org/x/sys/unix"
)

// dump sends a request, and returns the kernel's answers, each of at least answerSize bytes.
func dump(request []byte, answerSize int) (answers [][]byte) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return nil
	}
	defer unix.Close(fd)
	header := make([]byte, unix.NLMSG_HDRLEN)
	binary.NativeEndian.PutUint32(header, uint32(len(header)+len(request)))
	binary.NativeEndian.PutUint16(header[4:], unix.SOCK_DIAG_BY_FAMILY)
	binary.NativeEndian.PutUint16(header[6:], unix.NLM_F_REQUEST|unix.NLM_F_DUMP)
	if _, err := unix.Write(fd, append(header, request...)); err != nil {
		return nil
	}
	for {
		buffer := make([]byte, 32<<10)
		n, _, err := unix.Recvfrom(fd, buffer, unix.MSG_DONTWAIT)
		if err != nil {
			return answers
		}
		messages, _ := syscall.ParseNetlinkMessage(buffer[:n]) // a malformed answer has no sockets
		for _, m := range messages {
			if m.Header.Type != unix.SOCK_DIAG_BY_FAMILY || len(m.Data) < answerSize { // the end, or an error
				return answers
			}
			answers = append(answers, m.Data)
		}
	}
}

// Package sockdiag lists the sockets of golem's network namespace through sock_diag(7). Reading /proc/net/tcp takes
// milliseconds, and far longer on a host with many connections, and /proc/net/unix names no peers.
//
// A list lacks the sockets about which the kernel does not answer.
package sockdiag

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net/netip"
)

// States is a set of the kernel's socket states.
type States uint32

// Some states.
const (
	Unconnected States = 1 << 7 // of UDP
	Listening   States = 1 << 10
	// InUse has the states of a TCP socket that a process may hold, from its first packet on.
	InUse States = (1<<12 - 1) &^ timeWait

	timeWait = 1 << 6
)

// Linux's numbers, which other systems do not share.
const (
	familyUnix, familyIPv4, familyIPv6 = 1, 2, 10
	protocolTCP, protocolUDP           = 6, 17
)

// An InternetSocket is a socket of TCP or UDP.
type InternetSocket struct {
	Link     string // the target of a descriptor's link in /proc, like "socket:[4711]"
	Protocol string // "tcp" or "udp"
	State    States
	Local    netip.AddrPort
}

// Listens reports whether the socket waits for clients. A UDP socket on an ephemeral port is probably a client's.
func (s InternetSocket) Listens() bool {
	const firstEphemeralPort = 32768
	return s.State == Listening || (s.Protocol == "udp" && s.State == Unconnected && s.Local.Port() < firstEphemeralPort)
}

// Internet lists the TCP sockets in some states, and the unconnected UDP sockets.
func Internet(tcp States) (all []InternetSocket) {
	const requestSize, answerSize = 56, 72 // of struct inet_diag_req_v2 and struct inet_diag_msg
	for family, addressSize := range map[byte]int{familyIPv4: 4, familyIPv6: 16} {
		for _, p := range []struct {
			name   string
			number byte
			states States
		}{{"tcp", protocolTCP, tcp}, {"udp", protocolUDP, Unconnected}} {
			for _, s := range dump(request(requestSize, family, p.number, p.states), answerSize) {
				address, _ := netip.AddrFromSlice(s[8 : 8+addressSize]) // both sizes are valid
				local := netip.AddrPortFrom(address, binary.BigEndian.Uint16(s[4:]))
				all = append(all, InternetSocket{Link: linkOf(s[68:]), Protocol: p.name, State: 1 << s[1], Local: local})
			}
		}
	}
	return all
}

// A UnixSocket is one end of a local connection, or a socket that waits for one.
type UnixSocket struct {
	Name  string // the path; an accepted connection has that of its listener
	State States
	Peer  string // the link of the other end; "" without a connection
}

// Unix lists the Unix sockets, by links like "socket:[4711]".
func Unix() map[string]UnixSocket {
	const (
		requestSize, answerSize = 24, 16 // of struct unix_diag_req and struct unix_diag_msg
		showName, showPeer      = 1, 4
		nameAttr, peerAttr      = 0, 2
		attrHeader              = 4
	)
	ask := request(requestSize, familyUnix, 0, ^States(0))
	binary.NativeEndian.PutUint32(ask[12:], showName|showPeer)
	all := map[string]UnixSocket{}
	for _, answer := range dump(ask, answerSize) {
		s := UnixSocket{State: 1 << answer[2]}
		for attrs := answer[answerSize:]; len(attrs) >= attrHeader; {
			size, kind := int(binary.NativeEndian.Uint16(attrs)), binary.NativeEndian.Uint16(attrs[2:])
			if size < attrHeader || size > len(attrs) {
				break
			}
			switch value := attrs[attrHeader:size]; kind {
			case nameAttr:
				s.Name = string(bytes.TrimRight(value, "\x00"))
			case peerAttr:
				s.Peer = linkOf(value)
			}
			attrs = attrs[min((size+3)&^3, len(attrs)):]
		}
		all[linkOf(answer[4:])] = s
	}
	return all
}

// request returns a request with the fields that all families share.
func request(size int, family, protocol byte, states States) []byte {
	body := make([]byte, size)
	body[0], body[1] = family, protocol
	binary.NativeEndian.PutUint32(body[4:], uint32(states))
	return body
}

func linkOf(inode []byte) string {
	return fmt.Sprintf("socket:[%d]", binary.NativeEndian.Uint32(inode))
}

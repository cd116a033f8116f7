package facts

import (
	"cmp"
	"encoding/binary"
	"iter"
	"net"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
)

// A route is a default route of the main table.
type route struct {
	index, metric   uint32
	gateway, source net.IP
}

// defaultRoute returns the interface and address of the default route. It prefers IPv4, then the lowest metric.
// A directory tree has no route.
func defaultRoute(h *host.Host) exit {
	if !h.Booted {
		return exit{}
	}
	for _, family := range []int{unix.AF_INET, unix.AF_INET6} {
		for _, r := range defaultRoutes(family) {
			device, err := net.InterfaceByIndex(int(r.index))
			if address := r.address(family); err == nil && address != nil {
				return exit{device: device.Name, address: address.String()}
			}
		}
	}
	return exit{}
}

// defaultRoutes returns the default routes of a family, the lowest metric first.
func defaultRoutes(family int) (all []route) {
	for m, attrs := range dump(unix.RTM_GETROUTE, family) {
		var head unix.RtMsg
		if _, err := binary.Decode(m.Data, binary.NativeEndian, &head); err != nil {
			continue
		}
		if head.Dst_len != 0 || head.Table != unix.RT_TABLE_MAIN || head.Type != unix.RTN_UNICAST {
			continue
		}
		r := route{
			index: number(attrs[unix.RTA_OIF]), metric: number(attrs[unix.RTA_PRIORITY]),
			gateway: attrs[unix.RTA_GATEWAY], source: attrs[unix.RTA_PREFSRC],
		}
		var first unix.RtNexthop
		if _, err := binary.Decode(attrs[unix.RTA_MULTIPATH], binary.NativeEndian, &first); err == nil {
			r.index = uint32(first.Ifindex)
		}
		all = append(all, r)
	}
	slices.SortStableFunc(all, func(a, b route) int { return cmp.Compare(a.metric, b.metric) })
	return all
}

// address returns the route's preferred source, or else an address of its interface, if possible in the gateway's network.
// It skips temporary and deprecated IPv6 addresses, so that a scroll's files do not change every day.
func (r route) address(family int) (first net.IP) {
	if r.source != nil {
		return r.source
	}
	for m, attrs := range dump(unix.RTM_GETADDR, family) {
		var head unix.IfAddrmsg
		if _, err := binary.Decode(m.Data, binary.NativeEndian, &head); err != nil {
			continue
		}
		ip := net.IP(attrs[unix.IFA_LOCAL])
		if ip == nil {
			ip = attrs[unix.IFA_ADDRESS]
		}
		isPassing := family == unix.AF_INET6 && head.Flags&(unix.IFA_F_TEMPORARY|unix.IFA_F_DEPRECATED) != 0
		if head.Index != r.index || isPassing || !ip.IsGlobalUnicast() {
			continue
		}
		if network := (net.IPNet{IP: ip, Mask: net.CIDRMask(int(head.Prefixlen), 8*len(ip))}); network.Contains(r.gateway) {
			return ip
		}
		if first == nil {
			first = ip
		}
	}
	return first
}

// dump returns the kernel's routes or addresses of a family, each with its attributes. A sandbox without netlink has none.
func dump(request, family int) iter.Seq2[syscall.NetlinkMessage, map[uint16][]byte] {
	return func(yield func(syscall.NetlinkMessage, map[uint16][]byte) bool) {
		answer, err := syscall.NetlinkRIB(request, family)
		if err != nil {
			return
		}
		messages, _ := syscall.ParseNetlinkMessage(answer) // a malformed answer gives no messages
		for _, m := range messages {
			list, err := syscall.ParseNetlinkRouteAttr(&m)
			if err != nil || int(m.Data[0]) != family { // a kernel without the family answers with all others
				continue
			}
			attrs := map[uint16][]byte{}
			for _, a := range list {
				attrs[a.Attr.Type] = a.Value
			}
			if !yield(m, attrs) {
				return
			}
		}
	}
}

// number decodes a 32-bit netlink attribute. It returns 0 if the attribute is missing.
func number(value []byte) uint32 {
	if len(value) != 4 {
		return 0
	}
	return binary.NativeEndian.Uint32(value)
}

package kernel

import (
	"path"
	"strconv"
	"strings"

	"golem/reconcilers/system/sysctl"
)

// locks has the values that the kernel keeps until the next boot, once they are set.
var locks = map[string]string{
	"kernel.kexec_load_disabled": "1", "kernel.modules_disabled": "1", "kernel.unprivileged_bpf_disabled": "1",
	"kernel.yama.ptrace_scope": "3", "net.netfilter.nf_hooks_lwtunnel": "1",
}

// refuses reports whether the kernel is known to refuse a change of a parameter from one value to another.
func refuses(name, from, to string) bool {
	switch {
	case from == to:
		return false
	case strings.HasSuffix(name, ".stable_secret"):
		return to == ""
	case strings.HasPrefix(name, "kernel.kexec_load_limit_"): // it can only be lowered, and -1 is no limit
		was, _ := strconv.Atoi(from)
		next, _ := strconv.Atoi(to)
		return was >= 0 && (next < 0 || next > was)
	}
	return locks[name] != "" && locks[name] == from
}

// partners lists the mutually exclusive parameters: setting one of a pair makes the other 0.
var partners = map[string]string{
	"vm.dirty_bytes": "vm.dirty_ratio", "vm.dirty_ratio": "vm.dirty_bytes",
	"vm.dirty_background_bytes": "vm.dirty_background_ratio", "vm.dirty_background_ratio": "vm.dirty_background_bytes",
	"vm.overcommit_kbytes": "vm.overcommit_ratio", "vm.overcommit_ratio": "vm.overcommit_kbytes",
}

// along maps a parameter to path patterns for the parameters that the kernel changes together with it.
var along = map[string][]string{
	"net.ipv4.ip_forward":            {"net/ipv4/conf/*/forwarding", "net/ipv4/conf/*/accept_redirects"},
	"net.ipv4.conf.all.forwarding":   {"net/ipv4/conf/*/forwarding", "net/ipv4/conf/*/accept_redirects"},
	"net.ipv6.conf.all.forwarding":   {"net/ipv6/conf/*/forwarding"},
	"net.ipv6.conf.all.disable_ipv6": {"net/ipv6/conf/*/disable_ipv6"},
}

// resetBy returns the value that the named parameter gets as a side effect when a broader one, like
// net.ipv4.ip_forward, is set to the given value at boot. It returns false if there is no such effect.
func resetBy(name, broad, value string) (string, bool) {
	if along[broad] == nil || along[name] != nil {
		return "", false
	}
	family, _, _ := strings.Cut(along[broad][0], "*")
	if value = sysctl.KernelForm(broad, value, ""); value == "0" && family == "net/ipv4/conf/" {
		return "", false // IPv4 forwarding is already 0 at boot, and rewriting the same value resets no device
	}
	if name == "net.ipv4.conf.all.accept_redirects" && family == "net/ipv4/conf/" {
		return "0", true
	}
	matches, _ := path.Match(along[broad][0], sysctl.Exchanged(name)) // the patterns are valid
	return value, matches
}

// moduleFor returns the module that provides a parameter, or "" if none is known.
func moduleFor(name string) string {
	for prefix, module := range map[string]string{
		"sunrpc.": "sunrpc", "fs.nfs.nfs_": "nfs", "fs.nfs.nlm_": "lockd", "net.bridge.": "br_netfilter", "net.sctp.": "sctp", "net.mpls.": "mpls_router",
		"net.ipv4.vs.": "ip_vs", "net.netfilter.nf_conntrack_": "nf_conntrack", "net.nf_conntrack_": "nf_conntrack",
	} {
		if strings.HasPrefix(name, prefix) {
			return module
		}
	}
	return ""
}

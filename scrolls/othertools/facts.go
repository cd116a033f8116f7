package othertools

import (
	"slices"
	"strings"
)

// Fact returns golem's fact, like "os.version_id", for another tool's name of it, or "".
func Fact(name string) string {
	name = strings.TrimPrefix(name, "ansible_")
	for _, f := range facts {
		if slices.Contains(strings.Fields(f.others), name) {
			return f.own
		}
	}
	return ""
}

var facts = [...]struct{ others, own string }{
	{"os_version os_version_id version version_id distribution_version distribution_major_version", "os.version_id"},
	{"os_id os_name os_family family distribution distro", "os.id"},
	{"os_codename codename distribution_release", "os.codename"},
	{"architecture machine", "arch"},
	{"ip ipv4 ip_address ipaddress default_ipv4", "address"},
	{"cores cpu_count processor_count processor_vcpus", "cpus"},
	{"memory memory_mb memtotal_mb", "memory_bytes"},
}

// FactValue returns golem's spelling of another tool's value for a fact like "arch", or "" if the fact may have that value
// as it is. own is this host's value, or "" if that is unknown.
func FactValue(fact, own, value string) string {
	if value == own {
		return ""
	}
	meant := strings.ToLower(value)
	switch fact {
	case "os.version_id": // Ansible has "12.5" where the fact is "12", and "24" where it is "24.04"
		if own != "" && (strings.HasPrefix(value, own+".") || strings.HasPrefix(own, value+".")) {
			return own
		}
		return ""
	case "os.id", "os.codename", "arch": // always in lower case
	default:
		return ""
	}
	for _, s := range spellings {
		if s.fact == fact && slices.Contains(strings.Split(s.others, ","), meant) {
			return s.own
		}
	}
	if meant == value {
		return ""
	}
	return meant
}

// spellings has the values of Ansible, Puppet, uname and Go that differ from golem's by more than their case.
var spellings = [...]struct{ fact, others, own string }{
	{"arch", "x86_64,x86-64,x64", "amd64"},
	{"arch", "aarch64", "arm64"},
	{"arch", "arm,armv6l,armv7,armv7l", "armhf"},
	{"arch", "386,i586,i686,x86", "i386"},
	{"arch", "ppc64le", "ppc64el"},
	{"os.id", "redhat,red hat", "rhel"},
	{"os.id", "archlinux", "arch"},
	{"os.id", "amazon", "amzn"},
	{"os.id", "oraclelinux", "ol"},
	{"os.id", "linux mint", "linuxmint"},
}

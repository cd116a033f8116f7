package facts

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"golem/reconcilers/system/nginx"
)

// warnings returns a line for each way in which the site in a file and another server take requests from each other.
func (s nginxSite) warnings(after nginx.Config, file string) string {
	others := slices.DeleteFunc(slices.Clone(after.Listeners), func(l nginx.Listener) bool { return l.File == file || s.isGolems(l) })
	all := []string{warnOfDefault(after, file, others), s.warnOfSameName(after, file, others), s.warnOfBoundAddress(others), s.warnOfNewIPv6(others)}
	return strings.Join(slices.DeleteFunc(all, func(line string) bool { return line == "" }), "\n")
}

// warnOfDefault returns a message if the site is a default server only because nginx reads it before another server.
func warnOfDefault(after nginx.Config, file string, others []nginx.Listener) string {
	for _, other := range others {
		if after.DefaultAt(other.Address).File == file {
			return fmt.Sprintf("This site stays nginx's default server at %s, so requests for unknown names do not reach the server in %s. "+
				"If they should, add default_server to that server's listen directive.", other.Address, other.File)
		}
	}
	return ""
}

// warnOfSameName returns a message if another server has one of the site's domains. nginx takes the one that it reads first.
func (s nginxSite) warnOfSameName(after nginx.Config, file string, others []nginx.Listener) string {
	isOwn := func(name string) bool {
		return slices.Contains(s.domains, strings.ToLower(strings.TrimPrefix(name, ".")))
	}
	for _, other := range others {
		i := slices.IndexFunc(other.Names, isOwn)
		if i < 0 || !slices.Contains(s.addresses, other.Address) {
			continue
		}
		result := "keeps those requests"
		if slices.Index(after.Files, file) < slices.Index(after.Files, other.File) {
			result = "loses those requests to this site"
		}
		return fmt.Sprintf("The server in %s also has the name %s at %s, and %s. Remove the name from one of the two.",
			other.File, other.Names[i], other.Address, result)
	}
	return ""
}

// warnOfBoundAddress returns a message if another server listens on one IP address at a port of the site. nginx then
// ignores the site for requests to that address, and the module's checks, which ask 127.0.0.1, still pass.
func (s nginxSite) warnOfBoundAddress(others []nginx.Listener) string {
	for _, other := range others {
		bound, err := netip.ParseAddrPort(other.Address)
		if err != nil || !bound.Addr().IsGlobalUnicast() {
			continue
		}
		wildcard := fmt.Sprintf("*:%d", bound.Port())
		if bound.Addr().Is6() {
			wildcard = fmt.Sprintf("[::]:%d", bound.Port())
		}
		if slices.Contains(s.addresses, wildcard) {
			return fmt.Sprintf("No request to %s reaches this site, because the server in %s listens on that very address. "+
				"To share the address, write %s in that server's listen directive.", other.Address, other.File, wildcard)
		}
	}
	return ""
}

// warnOfNewIPv6 returns a message if the site opens a port for IPv6 that another server has only for IPv4. Until then,
// that server's visitors fall back to IPv4.
func (s nginxSite) warnOfNewIPv6(others []nginx.Listener) string {
	for _, other := range others {
		port, isIPv4 := strings.CutPrefix(other.Address, "*:")
		address := "[::]:" + port
		if isIPv4 && slices.Contains(s.addresses, address) && s.now.DefaultAt(address) == nil {
			return fmt.Sprintf("The server in %s listens only on IPv4, so this site will get all requests to %s. "+
				"If that server's names have an IPv6 address, let it listen on IPv6 too, or write ipv6 = false.", other.File, address)
		}
	}
	return ""
}

package certificates

import (
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/system/nginx"
)

// A site is a domain at one of nginx's addresses with TLS.
type site struct {
	domain  string   // like example.org or *.example.org
	address string   // where this host reaches it, like 127.0.0.1:443
	files   []string // of its certificates
}

// serverName returns a name by which a client asks for the site.
func (s site) serverName() string { return strings.Replace(s.domain, "*", "any", 1) }

// domainForm leaves out the server names that no certificate has, like "_", www.* and regular expressions.
var domainForm = pattern.Of(`^(\*\.)?[a-z0-9][a-z0-9.-]*$`)

// sitesOf lists the domains that nginx serves with TLS. Of two servers with one domain and address, nginx takes the first.
func sitesOf(config nginx.Config) (all []site) {
	hasTLS, isTaken := map[string]bool{}, map[[2]string]bool{}
	for _, l := range config.Listeners {
		hasTLS[l.Address] = hasTLS[l.Address] || (l.IsTLS && !strings.HasPrefix(l.Address, "unix:")) // one "ssl" holds for all servers there
	}
	loopback := strings.NewReplacer("*:", "127.0.0.1:", "[::]:", "[::1]:")
	for _, l := range config.Listeners {
		for _, domain := range domainsOf(l.Names) {
			if key := [2]string{l.Address, domain}; hasTLS[l.Address] && !isTaken[key] {
				isTaken[key] = true
				all = append(all, site{domain: domain, address: loopback.Replace(l.Address), files: l.Certificates})
			}
		}
	}
	return all
}

// domainsOf returns the domains in a server_name, where ".example.org" stands for example.org and *.example.org.
func domainsOf(names []string) (domains []string) {
	for _, name := range names {
		name = strings.ToLower(name)
		if parent, isBoth := strings.CutPrefix(name, "."); isBoth {
			domains = append(domains, parent, "*"+name)
		} else {
			domains = append(domains, name)
		}
	}
	return slices.DeleteFunc(domains, func(domain string) bool { return !domainForm().MatchString(domain) })
}

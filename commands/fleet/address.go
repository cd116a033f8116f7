package fleet

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"strings"
	"unicode"
)

// An address is an ssh destination. All other settings come from the user's ssh configuration.
type address struct{ user, host, port string }

// parseAddress parses ssh://[USER@]HOST[:PORT] or [USER@]HOST.
func parseAddress(text string) (address, error) {
	rest, isURL := strings.CutPrefix(text, "ssh://")
	var a address
	errInvalid := fmt.Errorf("%q is no address, like web1, ssh://web1 or ssh://root@web1:2222", text)
	if at := strings.LastIndex(rest, "@"); at >= 0 {
		a.user, rest = rest[:at], rest[at+1:]
		errInvalid = errors.New("the address is not like ssh://root@web1:2222") // do not echo the text: it may contain a password
	}
	if strings.Contains(a.user, "/") {
		return address{}, errInvalid
	}
	if strings.Contains(a.user, ":") {
		return address{}, errors.New("an address takes no password: golem reaches hosts with the keys that ssh has")
	}
	if user, err := url.PathUnescape(a.user); err == nil {
		a.user = user
	}
	if _, err := netip.ParseAddr(rest); err == nil && !isURL {
		a.host = rest
	} else if u, err := url.Parse("ssh://" + rest); err == nil && hasOnlyHostAndPort(u) {
		a.host, a.port = u.Hostname(), u.Port()
	}
	isHost := a.host != "" && !strings.HasPrefix(a.host, "-")
	if !isHost || strings.ContainsFunc(a.user+a.host, unicode.IsControl) {
		return address{}, errInvalid
	}
	return a, nil
}

// hasOnlyHostAndPort reports whether u has no path, query or fragment. It also rejects an IPv6 address without
// brackets, whose last group could be misread as a port.
func hasOnlyHostAndPort(u *url.URL) bool {
	isClear := strings.HasPrefix(u.Host, "[") || !strings.Contains(u.Hostname(), ":")
	return isClear && strings.Trim(u.Path, "/") == "" && u.RawQuery+u.Fragment == ""
}

// String formats the address as an argument for ssh.
func (a address) String() string {
	user := ""
	if a.user != "" {
		user = a.user + "@"
	}
	if a.port == "" {
		return user + a.host
	}
	return "ssh://" + user + net.JoinHostPort(a.host, a.port)
}

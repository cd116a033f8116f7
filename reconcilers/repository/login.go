package repository

import (
	"maps"
	"net/url"
	"strings"
	"unicode"

	"golem/reconcilers/ownfile"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/scrolls/pattern"
)

// authFile is where apt finds an archive's login. The prefix keeps it apart from a file that somebody named after the archive.
func authFile(name string) string { return "/etc/apt/auth.conf.d/golem-" + name + ".conf" }

var (
	// loginURL matches scheme, login, server and path. A password may have slashes unless it looks like a port.
	loginURL = pattern.Of(`^([^:/]+://)([^/]*|[^/:\[]*:[0-9]*[^0-9/][^@]*)@([^/]*)(.*)$`)
	// plainPath matches the start of a path that apt neither escapes nor expands before it looks for a login.
	plainPath = pattern.Of(`^[\w/.-]*`)
)

// publicURL returns an archive's URL without its login.
func publicURL(a scrolls.Attrs) string {
	return loginURL().ReplaceAllString(port.Str(a, "url"), "$1$3$4")
}

func hasLogin(a scrolls.Attrs) bool { return loginURL().MatchString(port.Str(a, "url")) }

// authText returns the login as apt_auth.conf(5) has it. It returns "" if there is none, or if that format cannot hold it.
func authText(a scrolls.Attrs) string {
	m := loginURL().FindStringSubmatch(port.Str(a, "url"))
	if m == nil || m[1] != "http://" && m[1] != "https://" || strings.HasPrefix(m[3], "[") {
		return ""
	}
	user, password, _ := strings.Cut(m[2], ":")
	if user, password = unescaped(user), unescaped(password); user == "" || strings.ContainsFunc(user+password, unicode.IsSpace) {
		return ""
	}
	text := "machine " + m[1] + m[3] + plainPath().FindString(strings.TrimSuffix(m[4], "/")+"/") + "\nlogin " + user + "\n"
	if password != "" {
		text += "password " + password + "\n"
	}
	return text
}

func unescaped(text string) string {
	if plain, err := url.PathUnescape(text); err == nil {
		return plain
	}
	return text
}

// writtenSource returns the text of the source's file: without the login, if that has a file of its own.
func writtenSource(a scrolls.Attrs) string {
	if authText(a) != "" {
		a = maps.Clone(a)
		a["url"] = publicURL(a)
	}
	return sourceText(a)
}

// closed returns a file that only its owner can read.
func closed(f ownfile.File) ownfile.File {
	f.Node.Mode = 0o600
	return f
}

// auth returns the file with the login. A record of an older golem has none.
func (a Archive) auth() ownfile.File {
	if a.Auth.Node.Type == "" {
		return ownfile.None()
	}
	return a.Auth
}

// shields reports whether all that is sensitive in a URL is its login.
func shields(g *scrolls.Glyph, attr string) bool {
	return attr == "url" && hasLogin(g.Attrs) && !g.HasSecret(publicURL(g.Attrs))
}

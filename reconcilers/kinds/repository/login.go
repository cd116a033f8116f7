package repository

import (
	"net/url"
	"strings"
	"unicode"

	"golem/internal/pattern"
	"golem/reconcilers/kit/ownfile"
	"golem/scrolls"
)

// authFile returns the path of the file with an archive's login. The prefix avoids a clash with a hand-written file.
func authFile(name string) string { return "/etc/apt/auth.conf.d/golem-" + name + ".conf" }

var (
	// loginURL splits "https://user:password@server/path" into scheme, login, server and path. A password may contain
	// slashes, but "host:8080/a@b" is read as a port and a path.
	loginURL = pattern.Of(`^([^:/]+://)([^/]*|[^/:\[]*:[0-9]*[^0-9/][^@]*)@([^/]*)(.*)$`)
	// plainPath matches a URL path up to its first special character. apt may escape or expand such characters before it
	// looks the URL up in auth.conf, so only this prefix is sure to match.
	plainPath = pattern.Of(`^[\w/.-]*`)
)

// publicURL returns an archive's URL without its login.
func publicURL(args arguments) string {
	return loginURL().ReplaceAllString(args.url, "$1$3$4")
}

func hasLogin(args arguments) bool { return loginURL().MatchString(args.url) }

// authText returns the login in the format of apt_auth.conf(5), or "" if there is none or the format cannot express it.
func authText(args arguments) string {
	m := loginURL().FindStringSubmatch(args.url)
	isHTTP := m != nil && (m[1] == "http://" || m[1] == "https://")
	if !isHTTP || strings.HasPrefix(m[3], "[") {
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

// hasAuthFile reports whether g, which may be nil, has a login that golem writes to authFile.
func hasAuthFile(g *scrolls.Glyph) bool { return g != nil && authText(argumentsOf(g.Attrs)) != "" }

func unescaped(text string) string {
	if plain, err := url.PathUnescape(text); err == nil {
		return plain
	}
	return text
}

// writtenSource returns the content of the .sources file. The URL omits user and password if they are stored in auth.conf.d.
func writtenSource(args arguments) string {
	if authText(args) != "" {
		args.url = publicURL(args)
	}
	return sourceText(args)
}

// closed returns f with a mode that lets only its owner read it.
func closed(f ownfile.File) ownfile.File {
	f.Node.Mode = 0o600
	return f
}

// auth returns the archive's credentials file. Older releases did not store it in the journal; it then counts as absent.
func (a Archive) auth() ownfile.File {
	if a.Auth.Node.Type == "" {
		return ownfile.None()
	}
	return a.Auth
}

// shields reports whether the login is the only sensitive part of the URL. golem keeps the login out of public files.
func shields(g *scrolls.Glyph, attr string) bool {
	args := argumentsOf(g.Attrs)
	return attr == "url" && hasLogin(args) && !g.HasSecret(publicURL(args))
}

package git

import (
	"context"
	"net/url"
	"slices"
	"strings"

	"golem/internal/pattern"
)

// git passes a remote's URL to other programs as an argument, and stores it in a world-readable file. So golem removes
// the credentials from the URL, and supplies them through credential helpers (gitcredentials(7)).
const (
	loginFile = "golem-login" // in .git, mode 0600
	// fileHelper is a credential helper that prints loginFile. golem puts it in .git/config, so that the checkout's owner
	// can fetch by hand.
	fileHelper = `!f() { test "$1" != get || cat "$(git rev-parse --git-common-dir)/` + loginFile + `"; }; f`
	// envHelper is the credential helper for the git commands that golem itself runs.
	envHelper = `!f() { test "$1" != get || printenv GOLEM_GIT_LOGIN; }; f`
)

// loginURL matches scheme, user, password, server and path. A password may have slashes unless it looks like a port.
var loginURL = pattern.Of(`^((?i:https?|ftps?)://)([^/:\[]*):([^/]*|[0-9]*[^0-9/][^@]*)@([^/']*)(.*)$`)

// tokenURL matches a URL whose user name is so long that it must be an access token.
var tokenURL = pattern.Of(`^(?i:https?)://\w{32,}[:@]`)

// A login is a parsed source URL that contains credentials.
type login struct{ scheme, user, password, server, path string }

func loginOf(source string) (login, bool) {
	m := loginURL().FindStringSubmatch(source)
	if m == nil && tokenURL().MatchString(source) {
		m = loginURL().FindStringSubmatch(strings.Replace(source, "@", ":@", 1))
	}
	if m == nil {
		return login{}, false
	}
	return login{m[1], m[2], m[3], m[4], m[5]}, true
}

// withoutLogin removes the user name and password from a source URL.
func withoutLogin(source string) string {
	if l, ok := loginOf(source); ok {
		return l.scheme + l.server + l.path
	}
	return source
}

// masked replaces the password or token in a source URL with "xxxxx".
func masked(source string) string {
	if l, ok := loginOf(source); ok {
		if tokenURL().MatchString(source) {
			l.user = "xxxxx"
		}
		return l.scheme + l.user + ":xxxxx@" + l.server + l.path
	}
	return source
}

// helperKey returns the git config key for a credential helper that applies only to this server.
func (l login) helperKey() string { return "credential." + l.scheme + l.server + ".helper" }

// answer formats the credentials as the output of a git credential helper.
func (l login) answer() string {
	decode := func(text string) string {
		if plain, err := url.PathUnescape(text); err == nil && !strings.ContainsAny(plain, "\n\x00") {
			return plain
		}
		return text
	}
	return "username=" + decode(l.user) + "\npassword=" + decode(l.password)
}

// withLogin returns a runner that supplies the credentials in source to git. It disables the user's own credential
// helpers for that server, so that they neither override nor store them.
func (r runner) withLogin(source string) runner {
	l, ok := loginOf(source)
	if !ok {
		return r
	}
	r.env = slices.Concat(r.env, []string{"GOLEM_GIT_LOGIN=" + l.answer()})
	return r.with(l.helperKey()+"=", l.helperKey()+"="+envHelper)
}

// source returns the checkout's remote URL including its credentials. private is true if they come from loginFile.
func (r runner) source(ctx context.Context) (source string, private bool, err error) {
	if source, err = r.lookUp(ctx, "config", "--get", "remote.origin.url"); err != nil {
		return "", false, err
	}
	stored, err := r.storedSource()
	if stored != "" && withoutLogin(stored) == source {
		return stored, true, err
	}
	return source, false, err
}

// storedSource returns the source URL that is saved in .git/golem-login, or "" if that file does not exist.
func (r runner) storedSource() (string, error) {
	text, err := r.read(r.commonDir + "/" + loginFile)
	_, source, _ := strings.Cut(text, "\nsource=")
	return strings.TrimSuffix(source, "\n"), err
}

// setSource sets the checkout's remote URL and credentials, without putting a password on a command line.
func (e editor) setSource(ctx context.Context, to Checkout) error {
	if err := e.dropLogin(ctx); err != nil {
		return err
	}
	l, hasLogin := loginOf(to.Source)
	switch {
	case to.Source == "":
		return e.unset(ctx, "remote.origin.url")
	case hasLogin && !to.PrivateLogin:
		return e.restoreURL(ctx, to.Source)
	case hasLogin:
		if err := e.write(ctx, e.commonDir+"/"+loginFile, l.answer()+"\nsource="+to.Source+"\n"); err != nil {
			return err
		}
		if err := e.do(ctx, "config", "--add", l.helperKey(), fileHelper); err != nil {
			return err
		}
	}
	return e.do(ctx, "config", "remote.origin.url", withoutLogin(to.Source))
}

// dropLogin removes the login file and its helper.
func (e editor) dropLogin(ctx context.Context) error {
	stored, err := e.storedSource()
	l, ok := loginOf(stored)
	if err != nil || !ok {
		return err
	}
	if err := e.unset(ctx, l.helperKey(), loginFile); err != nil {
		return err
	}
	return e.removeAll(e.commonDir + "/" + loginFile)
}

// unset removes a setting, or those of its values that match a pattern.
func (e editor) unset(ctx context.Context, args ...string) error {
	const notSet = 5 // the exit code of "git config --unset" for a missing setting
	if err := e.do(ctx, append([]string{"config", "--unset-all"}, args...)...); exitCode(err) != notSet {
		return err
	}
	return nil
}

// restoreURL writes a URL that includes its password to .git/config, as it was before golem managed the checkout.
func (e editor) restoreURL(ctx context.Context, source string) error {
	const placeholder = "golem-restores-this-url"
	if err := e.do(ctx, "config", "remote.origin.url", placeholder); err != nil {
		return err
	}
	config, err := e.read(e.commonDir + "/config")
	if err != nil {
		return err
	}
	if source = strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(source); strings.ContainsAny(source, "#;") {
		source = `"` + source + `"`
	}
	return e.write(ctx, e.commonDir+"/config", strings.Replace(config, placeholder, source, 1))
}

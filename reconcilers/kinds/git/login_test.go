package git

import (
	"strings"
	"testing"
)

func TestCredentialsAreRemovedFromTheURL(t *testing.T) {
	token := strings.Repeat("t0", 20)
	for source, want := range map[string]string{
		"https://ci:pw@h/r":           "username=ci\npassword=pw",
		"https://a@b.org:p%40:@w@h/r": "username=a@b.org\npassword=p@:@w",
		"https://ci:p/w@h/r":          "username=ci\npassword=p/w",
		"https://" + token + "@h/r":   "username=" + token + "\npassword=",
		"https://" + token + ":x@h/r": "username=" + token + "\npassword=x",
	} {
		if l, _ := loginOf(source); l.answer() != want || withoutLogin(source) != "https://h/r" || strings.Contains(masked(source), token) {
			t.Errorf("%s gives %q for %s, shown as %s", source, l.answer(), withoutLogin(source), masked(source))
		}
	}
	for _, source := range []string{"https://ci@h/r", "https://h:8443/a@b", "https://[::1]/a@b", "git@h:r", "/srv/a:b@c"} {
		if got := withoutLogin(source); got != source {
			t.Errorf("%s became %s", source, got)
		}
	}
}

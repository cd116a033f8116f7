package mask

import (
	"net/url"
	"strings"

	"golem/internal/pattern"
)

var (
	// urlLogin matches a URL up to the end of its password, or up to where it was clipped.
	urlLogin = pattern.Of(`(://[^\s/:"\[]*:)([^\s/"]+|\d*[A-Za-z+][\w+/=.~-]*)(@(?:sha256:)?| ?…)`)
	// notAPassword matches false positives of urlLogin: an image tag, asterisks, a variable or a port.
	notAPassword = pattern.Of(`@sha256:$|^(?:\*+@$|\$\{\w+\}@$|\d{1,5}(?:[?,;].*[=:]| ?…))`)
)

// URLs masks the password of every URL in a text, as url.URL.Redacted does.
func URLs(text string) string {
	if !strings.Contains(text, "://") {
		return text
	}
	return urlLogin().ReplaceAllStringFunc(text, func(found string) string {
		m := urlLogin().FindStringSubmatch(found)
		if notAPassword().MatchString(m[2] + m[3]) {
			return found
		}
		return m[1] + "xxxxx" + m[3]
	})
}

// Credentials returns the parts of a URL that may authorize a request: its password and the values of its query.
func Credentials(text string) []string {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" {
		return nil
	}
	var all []string
	if password, ok := u.User.Password(); ok {
		all = append(all, password)
	} else if u.User != nil {
		all = append(all, u.User.Username()) // a user name without a password may be a token
	}
	for _, values := range u.Query() {
		all = append(all, values...)
	}
	return all
}

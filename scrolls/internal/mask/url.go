package mask

import (
	"net/url"
	"strings"

	"golem/scrolls/pattern"
)

var (
	// login matches a URL up to the end of its password, or up to where it was clipped.
	login = pattern.Of(`(://[^\s/:"\[]*:)([^\s/"]+|\d*[A-Za-z+][\w+/=.~-]*)(@(?:sha256:)?| ?…)`)
	// noPassword matches an image's tag, a mask, a variable and a port, which stand in the same place.
	noPassword = pattern.Of(`@sha256:$|^(?:\*+@$|\$\{\w+\}@$|\d{1,5}(?:[?,;].*[=:]| ?…))`)
)

// URLs masks the password of every URL in a text, as url.URL.Redacted does.
func URLs(text string) string {
	if !strings.Contains(text, "://") {
		return text
	}
	return login().ReplaceAllStringFunc(text, func(found string) string {
		m := login().FindStringSubmatch(found)
		if noPassword().MatchString(m[2] + m[3]) {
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
		all = append(all, u.User.Username()) // a token
	}
	for _, values := range u.Query() {
		all = append(all, values...)
	}
	return all
}

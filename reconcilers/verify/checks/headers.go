package checks

import (
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"unicode"

	"golem/internal/pattern"
	"golem/reconcilers/port"
)

var headerName = pattern.Of("^[A-Za-z0-9!#$%&'*+.^_`|~-]+$")

// checkHeaders validates the headers of an http check. Its messages quote no values, which may be credentials.
func checkHeaders(headers map[string]any) (problems port.Problems) {
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		switch {
		case !headerName().MatchString(name):
			problems.Addf("headers", "Not a header", "%q is not the name of a header, like \"Host\".", name)
		case strings.ContainsFunc(port.Str(headers, name), unicode.IsControl):
			problems.Addf("headers", "Not a header", "The value of %s has a line break or another control character. trimspace() removes one at the end.", name)
		}
	}
	return problems
}

// headersOf returns the headers of an http check, except those that are null.
func headersOf(args arguments) http.Header {
	all := http.Header{}
	for _, name := range slices.Sorted(maps.Keys(args.headers)) {
		if value, isSet := args.headers[name].(string); isSet {
			all.Add(name, value)
		}
	}
	return all
}

// checkRedirect drops the declared headers on a redirect to another host, or from https to http. net/http itself drops only
// well-known headers like Authorization.
func checkRedirect(next *http.Request, via []*http.Request) error {
	if len(via) >= 10 {
		return errors.New("stopped after 10 redirects")
	}
	first := via[0].URL
	if !strings.EqualFold(next.URL.Hostname(), first.Hostname()) || (first.Scheme == "https" && next.URL.Scheme != "https") {
		for name := range via[0].Header {
			next.Header.Del(name)
		}
	}
	return nil
}

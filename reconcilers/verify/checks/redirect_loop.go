package checks

import (
	"errors"
	"net/http"
	"strings"
)

var errLoop = errors.New("a visitor with HTTPS is redirected to the same page, which is a redirect loop. Behind a load balancer, " +
	"write trusted_proxies in the module site, and have the application read X-Forwarded-Proto")

// checkLoop fails if a request stands for a visitor with HTTPS behind a proxy, and the answer redirects that visitor to the
// same page. A page may do that once to set a cookie, so checkLoop then asks again.
func checkLoop(client *http.Client, req *http.Request, answer *http.Response) error {
	if req.Header.Get("X-Forwarded-Proto") != "https" || !redirectsToItself(req, answer) {
		return nil
	}
	if len(answer.Cookies()) == 0 {
		return errLoop
	}
	again := req.Clone(req.Context())
	for _, cookie := range answer.Cookies() {
		again.AddCookie(cookie)
	}
	second, err := client.Do(again)
	if err != nil {
		return err
	}
	defer second.Body.Close()
	if redirectsToItself(req, second) {
		return errLoop
	}
	return nil
}

// redirectsToItself reports whether an answer redirects to the https URL of the request's host and path.
func redirectsToItself(req *http.Request, answer *http.Response) bool {
	location := answer.Header.Get("Location")
	if answer.StatusCode/100 != 3 || location == "" {
		return false
	}
	withoutUsualPort := func(host string) string {
		return strings.ToLower(strings.TrimSuffix(strings.TrimSuffix(host, ":80"), ":443"))
	}
	page := *req.URL
	page.Scheme, page.Host = "https", req.Host
	next, err := page.Parse(location)
	if err != nil || next.Scheme != page.Scheme {
		return false
	}
	return withoutUsualPort(next.Host) == withoutUsualPort(page.Host) && next.RequestURI() == page.RequestURI()
}

package checks_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"golem/reconcilers/port"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
)

func TestAStatusBelowTheLimitPassesAndACertificateIsVerifiedByDefault(t *testing.T) {
	pages := http.NewServeMux()
	pages.Handle("/moved", http.RedirectHandler("/broken", http.StatusFound))
	pages.HandleFunc("/broken", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) })
	server := httptest.NewTLSServer(pages)
	defer server.Close()
	w := port.NewWorld(openHost(t), nil)
	defer w.Close()
	for _, c := range []struct {
		path   string
		verify any
		passes bool
	}{{"/missing", false, true}, {"/moved", false, true}, {"/broken", false, false}, {"/missing", nil, false}} {
		for _, resolve := range []any{nil, "127.0.0.1"} {
			a := scrolls.Attrs{"url": server.URL + c.path, "status_below": json.Number("500"), "verify": c.verify, "resolve": resolve}
			if err := checks.Run(t.Context(), w, checkOf("http", a)); (err == nil) != c.passes {
				t.Errorf("%v: %v", a, err)
			}
		}
	}
}

func TestStatusAndStatusBelowAreMutuallyExclusive(t *testing.T) {
	problems := kind(t, "http").Check(scrolls.Attrs{"url": "http://host/", "status": json.Number("200"), "status_below": json.Number("500")})
	if len(problems) != 1 {
		t.Errorf("got %+v", problems)
	}
}

func TestAVisitorWithHTTPSWhoIsRedirectedToTheSamePageIsInALoop(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		to := "https://" + r.Host + r.URL.Path
		switch r.URL.Path {
		case "/login":
			to += "/form"
		case "/port":
			to = "https://shop.test:8443/port"
		case "/session", "/once":
			http.SetCookie(w, &http.Cookie{Name: "seen", Value: "1"})
		}
		if r.URL.Path != "/once" || len(r.Cookies()) == 0 {
			http.Redirect(w, r, to, http.StatusFound)
		}
	}))
	defer server.Close()
	w := port.NewWorld(openHost(t), nil)
	for _, c := range []struct {
		path, scheme string
		isLoop       bool
	}{{"/", "https", true}, {"/session", "https", true}, {"/", "http", false}, {"/login", "https", false}, {"/port", "https", false}, {"/once", "https", false}} {
		headers := map[string]any{"Host": "shop.test", "X-Forwarded-Proto": c.scheme}
		err := checks.Run(t.Context(), w, checkOf("http", scrolls.Attrs{"url": server.URL + c.path, "status_below": json.Number("500"), "headers": headers}))
		if (err != nil) != c.isLoop || (c.isLoop && !strings.Contains(err.Error(), "redirect loop")) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

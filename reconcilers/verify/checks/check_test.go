package checks_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
)

// kind is one of the kinds of check.
func kind(t *testing.T, name string) scrolls.Kind {
	t.Helper()
	i := slices.IndexFunc(checks.Kinds, func(k scrolls.Kind) bool { return k.Name == name })
	if i < 0 {
		t.Fatalf("there is no check %q", name)
	}
	return checks.Kinds[i]
}

// openHost is a host that runs real commands.
func openHost(t *testing.T) *host.Host {
	t.Helper()
	h, err := host.OpenHost(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = h.Close() })
	return h
}

func checkOf(kind string, a scrolls.Attrs) *scrolls.Glyph {
	return &scrolls.Glyph{Kind: kind, Attrs: a}
}

func TestInvalidChecksAreRejectedWithoutAHost(t *testing.T) {
	for _, c := range []struct {
		kind  string
		attrs scrolls.Attrs
		want  string
	}{
		{"http", scrolls.Attrs{"url": "127.0.0.1:80"}, "Not a URL"},
		{"http", scrolls.Attrs{"url": "ftp://host/"}, "Not a URL"},
		{"http", scrolls.Attrs{"url": "http://host/", "status": json.Number("42")}, "Invalid HTTP status"},
		{"http", scrolls.Attrs{"url": "http://host/", "status": json.Number("200.5")}, "Invalid HTTP status"},
		{"http", scrolls.Attrs{"url": "http://host/", "timeout": "5"}, "Not a length of time"},
		{"http", scrolls.Attrs{"url": "http://host/", "timeout": "-1s"}, "Not a length of time"},
		{"http", scrolls.Attrs{"url": "http://host/", "resolve": "127.0.0.1:80"}, "Not an address"},
		{"tcp", scrolls.Attrs{"address": "22"}, "Not an address"},
		{"tcp", scrolls.Attrs{"address": ":22"}, "Not an address"},
		{"http", scrolls.Attrs{"url": "http://host/", "from": "lo"}, "Not an address"},
		{"tls", scrolls.Attrs{"address": "443"}, "Not an address"},
		{"tls", scrolls.Attrs{"address": "host:443", "certificate": "a.pem"}, "Path is not absolute"},
		{"tls", scrolls.Attrs{"address": "host:443", "days_left": json.Number("-1")}, "Not a number of days"},
		{"tls", scrolls.Attrs{"address": "host:443", "days_left": json.Number("1.5")}, "Not a number of days"},
		{"command", scrolls.Attrs{"run": []any{}}, "Command is empty"},
		{"unit", scrolls.Attrs{"unit": "x", "for": "ever"}, "Not a length of time"},
		{"http", scrolls.Attrs{"url": "http://host:99999/"}, "Not a port"},
		{"tcp", scrolls.Attrs{"address": "host:99999"}, "Not a port"},
		{"tcp", scrolls.Attrs{"address": "host:0"}, "Not a port"},
		{"tcp", scrolls.Attrs{"address": "host:+22"}, "Not a port"},
		{"tcp", scrolls.Attrs{"address": "host:22", "timeout": "1ns"}, "Not a length of time"},
		{"unit", scrolls.Attrs{"unit": "a b/c"}, "Not a unit name"},
		{"unit", scrolls.Attrs{"unit": "a b"}, "Not a unit name"},
		{"unit", scrolls.Attrs{"unit": ""}, "Unit name is empty"},
	} {
		if problems := kind(t, c.kind).Check(c.attrs); len(problems) != 1 || problems[0].Summary != c.want {
			t.Errorf("%s %v: %+v, want %q", c.kind, c.attrs, problems, c.want)
		}
	}
}

// A port may have a name, and an address be one of IPv6.
func TestATCPCheckAcceptsNamedPortsAndIPv6(t *testing.T) {
	for _, address := range []string{"127.0.0.1:ssh", "[::1]:22", "localhost:65535"} {
		if problems := kind(t, "tcp").Check(scrolls.Attrs{"address": address}); len(problems) > 0 {
			t.Errorf("%s: %+v", address, problems)
		}
	}
}

// A password in a URL is in no text, and in no name.
func TestAPasswordInAURLIsNeverShown(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != "hunter2" {
			t.Errorf("the server is asked with the password %q", password)
		}
	}))
	w := port.NewWorld(openHost(t), nil)
	defer w.Close()
	attrs := scrolls.Attrs{"url": strings.Replace(server.URL, "http://", "http://me:hunter2@", 1) + "/p", "contains": "x"}
	missing := checks.Run(context.Background(), w, checkOf("http", attrs))
	server.Close()
	gone := checks.Run(context.Background(), w, checkOf("http", attrs))
	bad := kind(t, "http").Check(scrolls.Attrs{"url": "ftp://me:hunter2@host/"})
	for _, text := range []string{checks.Text(checkOf("http", attrs)), fmt.Sprint(missing), fmt.Sprint(gone), fmt.Sprint(kind(t, "http").Identity(attrs)), bad[0].Detail} {
		if strings.Contains(text, "hunter2") || !strings.Contains(text, "me:***@") {
			t.Errorf("it says %s", text)
		}
	}
}

// The check's own time goes before the policy's, and that before the ten seconds, which
// it can only cut short.
func TestTheTimeoutOfACommandCheckOverridesTheScrollWideAndDefaultTimeouts(t *testing.T) {
	for _, c := range []struct {
		policy time.Duration
		own    string
		want   time.Duration
	}{
		{0, "", 10 * time.Second},
		{time.Second, "", time.Second},
		{time.Minute, "", 10 * time.Second},
		{time.Second, "3s", 3 * time.Second},
	} {
		var got time.Duration
		w := port.NewWorld(&host.Host{Exec: func(_ context.Context, c host.Command) (host.Output, error) {
			got = c.Timeout
			return host.Output{}, nil
		}}, nil)
		w.Timeout = c.policy
		check := checkOf("command", scrolls.Attrs{"run": []any{"true"}})
		if c.own != "" {
			check.Attrs["timeout"] = c.own
		}
		if err := checks.Run(context.Background(), w, check); err != nil || got != c.want {
			t.Errorf("%+v: %s, %v", c, got, err)
		}
		w.Close()
	}
}

func TestChecksPassOnAWorkingTargetAndExplainEachFailure(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/moved":
			http.Redirect(w, r, "/", http.StatusFound)
		case "/broken":
			w.WriteHeader(http.StatusBadGateway)
		}
		fmt.Fprint(w, "it works")
	}))
	defer server.Close()
	address := strings.TrimPrefix(server.URL, "http://")
	closed, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	nobody := closed.Addr().String()
	closed.Close()
	h := openHost(t)
	w := port.NewWorld(h, nil)
	defer w.Close()
	for _, c := range []struct {
		check *scrolls.Glyph
		want  string // of the error; "" for none
	}{
		{checkOf("http", scrolls.Attrs{"url": server.URL}), ""},
		{checkOf("http", scrolls.Attrs{"url": server.URL, "contains": "works"}), ""},
		{checkOf("http", scrolls.Attrs{"url": server.URL, "contains": "fails"}), `answers without "fails"; its answer begins with "it works`},
		{checkOf("http", scrolls.Attrs{"url": server.URL + "/moved"}), ""},
		{checkOf("http", scrolls.Attrs{"url": server.URL + "/moved", "status": json.Number("302")}), ""},
		{checkOf("http", scrolls.Attrs{"url": server.URL + "/broken"}), "answers 502 Bad Gateway, not 200"},
		{checkOf("http", scrolls.Attrs{"url": "http://" + nobody}), "connection refused"},
		{checkOf("tcp", scrolls.Attrs{"address": address}), ""},
		{checkOf("tcp", scrolls.Attrs{"address": nobody}), "connection refused"},
		{checkOf("command", scrolls.Attrs{"run": []any{"true"}}), ""},
		{checkOf("command", scrolls.Attrs{"run": []any{"sh", "-c", "echo why >&2; exit 1"}}), "why"},
		{checkOf("command", scrolls.Attrs{"run": []any{"sleep", "10"}, "timeout": "50ms"}), "still running after 50ms"},
	} {
		err := checks.Run(context.Background(), w, c.check)
		switch {
		case c.want == "" && err != nil:
			t.Errorf("%s: %v", checks.Text(c.check), err)
		case c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want) || !host.Retryable(err)):
			t.Errorf("%s: %v, want %q, worth another try", checks.Text(c.check), err, c.want)
		}
	}
	secret := checkOf("command", scrolls.Attrs{"run": []any{"sh", "-c", "echo hunter2 >&2; exit 1"}})
	secret.Secret = []string{"run"}
	if err := checks.Run(context.Background(), w, secret); err == nil || strings.Contains(err.Error()+checks.Text(secret), "hunter2") {
		t.Errorf("a secret check says: %v, %s", err, checks.Text(secret))
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if err := checks.Run(ctx, w, checkOf("http", scrolls.Attrs{"url": server.URL})); !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled: %v", err)
	}
}

// A server that speaks first, as one for ssh or mail does, is told to be no web server.
func TestAnHTTPCheckFailsIfTheServerSendsDataBeforeTheRequest(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			fmt.Fprint(c, "SSH-2.0-x\r\n")
		}
	}()
	w := port.NewWorld(openHost(t), nil)
	defer w.Close()
	for range 10 { // what Go says of it depends on who is faster
		err := checks.Run(context.Background(), w, checkOf("http", scrolls.Attrs{"url": "http://" + l.Addr().String()}))
		if err == nil || !strings.Contains(err.Error(), "HTTP") || strings.Contains(err.Error(), "%!") {
			t.Errorf("it says: %v", err)
		}
	}
}

func TestResolveConnectsToTheAddressButKeepsTheHostName(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/" {
			http.Redirect(w, r, "http://"+r.Host+"/page", http.StatusFound)
			return
		}
		fmt.Fprint(w, "site ", r.Host)
	}))
	defer server.Close()
	site := strings.Replace(server.URL, "127.0.0.1", "shop.invalid", 1)
	attrs := scrolls.Attrs{"url": site, "resolve": "127.0.0.1", "contains": "site shop.invalid:"}
	if err := checks.Run(context.Background(), &port.World{}, checkOf("http", attrs)); err != nil {
		t.Error(err)
	}
	attrs["contains"] = "another"
	err := checks.Run(context.Background(), &port.World{}, checkOf("http", attrs))
	if want := site + ` at 127.0.0.1 answers without "another"`; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("it says %v, want %s", err, want)
	}
	identity := kind(t, "http").Identity
	if slices.Equal(identity(attrs), identity(scrolls.Attrs{"url": site, "resolve": "::1"})) {
		t.Error("the checks of two addresses are one")
	}
}

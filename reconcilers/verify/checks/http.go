package checks

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"
)

// tryHTTP sends a GET request, and returns an error if the response lacks the expected status or text.
func tryHTTP(ctx context.Context, args arguments, timeout time.Duration) error {
	want := args.status
	client := &http.Client{Timeout: timeout, CheckRedirect: checkRedirect}
	if !want.followsRedirects() {
		client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, args.url, nil)
	if err != nil {
		return err
	}
	req.Header = headersOf(args)
	req.Host = cmp.Or(req.Header.Get("Host"), req.Host)
	client.Transport = transportOf(args, req.URL.Hostname())
	answer, err := client.Do(req)
	if err != nil && strings.Contains(err.Error(), "readLoopPeekFail") { // net/http's error for data that arrives before the request
		return fmt.Errorf("%s does not speak HTTP: it answers before it is asked", shownServer(args))
	}
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if !want.accepts(answer.StatusCode) {
		return fmt.Errorf("%s answers %s, not %s", shownServer(args), answer.Status, want)
	}
	if want.isLimit {
		if err := checkLoop(client, req, answer); err != nil {
			return fmt.Errorf("%s: %w", shownServer(args), err)
		}
	}
	if args.contains == "" {
		return nil
	}
	const most = 10 << 20
	body, err := io.ReadAll(io.LimitReader(answer.Body, most))
	if err != nil {
		return err
	}
	if !strings.Contains(string(body), args.contains) {
		const shown = 120
		return fmt.Errorf("%s answers without %q; its answer begins with %q", shownServer(args), args.contains, body[:min(len(body), shown)])
	}
	return nil
}

// transportOf returns the transport for an http check of the given host name. It follows the arguments "resolve", "from" and "verify".
// It keeps no connection, because an old worker would go on serving that connection after a reload.
func transportOf(args arguments, name string) http.RoundTripper {
	transport := &http.Transport{DisableKeepAlives: true, ForceAttemptHTTP2: true, Proxy: http.ProxyFromEnvironment}
	dialer := &net.Dialer{}
	if args.from != "" {
		dialer.LocalAddr = &net.TCPAddr{IP: net.ParseIP(args.from)}
		transport.Proxy, transport.DialContext = nil, dialer.DialContext
	}
	if args.resolve != "" {
		transport.Proxy, transport.DialContext = nil, resolving(dialer, name, args.resolve)
	}
	transport.TLSClientConfig = &tls.Config{InsecureSkipVerify: !args.verify}
	return transport
}

// resolving returns a dialer that connects to the given address instead of looking up the given host name, like
// curl --resolve. This also applies after a redirect. The Host header and TLS still use the name in the URL.
func resolving(dialer *net.Dialer, name, address string) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, target string) (net.Conn, error) {
		asked, number, err := net.SplitHostPort(target)
		if err != nil {
			return nil, err
		}
		if strings.EqualFold(asked, name) {
			target = net.JoinHostPort(address, number)
		}
		return dialer.DialContext(ctx, network, target)
	}
}

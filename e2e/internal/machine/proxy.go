package machine

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"strings"
	"sync/atomic"
)

const (
	proxyAddress = "127.0.0.1:3128"
	// ProxyURL is where a machine reaches its Proxy.
	ProxyURL = "http://" + proxyAddress
	// OutsideDomain stands for the internet. Only a Proxy can resolve the names below it, like acme.outside.test.
	OutsideDomain = "outside.test"
)

// A Proxy is an HTTP proxy in a machine. It leads each name below OutsideDomain to the same port of the machine's 127.0.0.1,
// and refuses all other names.
type Proxy struct {
	m *Machine
	// Connections counts the connections that the proxy has passed on.
	Connections atomic.Int64
}

// StartProxy starts a Proxy, which ends with the test.
func (m *Machine) StartProxy() *Proxy {
	m.T.Helper()
	p := &Proxy{m: m}
	plain := &httputil.ReverseProxy{
		Rewrite:   func(*httputil.ProxyRequest) {}, // a request to a proxy has its whole URL
		Transport: &http.Transport{DialContext: p.dial, DisableKeepAlives: true},
	}
	m.ServerAt(proxyAddress, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodConnect {
			p.tunnel(w, r)
		} else {
			plain.ServeHTTP(w, r)
		}
	}).Start()
	return p
}

func (p *Proxy) dial(_ context.Context, _, address string) (conn net.Conn, err error) {
	name, port, err := net.SplitHostPort(address)
	if err != nil || !strings.HasSuffix(name, "."+OutsideDomain) {
		return nil, fmt.Errorf("connect to %s: the proxy knows only names below %s", address, OutsideDomain)
	}
	p.Connections.Add(1)
	err = p.m.inNetwork(func() (err error) {
		conn, err = net.Dial("tcp4", "127.0.0.1:"+port)
		return err
	})
	return conn, err
}

func (p *Proxy) tunnel(w http.ResponseWriter, r *http.Request) {
	server, err := p.dial(r.Context(), "tcp", r.Host)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	defer server.Close()
	client, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	defer client.Close()
	// Either side ends the tunnel by closing, so the errors of the copies tell nothing.
	go func() {
		_, _ = io.Copy(server, buffered)
		server.Close()
	}()
	_, _ = io.Copy(client, io.MultiReader(strings.NewReader("HTTP/1.1 200 OK\r\n\r\n"), server))
}

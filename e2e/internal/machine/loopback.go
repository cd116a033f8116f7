package machine

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// LoopbackServer returns a web server, not yet started, that listens in the machine's own network.
func (m *Machine) LoopbackServer(handler http.HandlerFunc) *httptest.Server {
	m.T.Helper()
	return m.ServerAt("127.0.0.1:0", handler)
}

// ServerAt is like LoopbackServer, for any address of the machine.
func (m *Machine) ServerAt(address string, handler http.HandlerFunc) *httptest.Server {
	m.T.Helper()
	network, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", m.Leader))
	m.Check(err)
	defer network.Close()
	server := &httptest.Server{Config: &http.Server{Handler: handler}}
	// The thread has to come back: if it ended, so would the machines that it has started (Pdeathsig).
	runtime.LockOSThread()
	own, err := os.Open("/proc/thread-self/ns/net")
	m.Check(err)
	defer own.Close()
	m.Check(unix.Setns(int(network.Fd()), unix.CLONE_NEWNET))
	server.Listener, err = net.Listen("tcp4", address)
	m.Check(unix.Setns(int(own.Fd()), unix.CLONE_NEWNET))
	runtime.UnlockOSThread()
	m.Check(err)
	m.T.Cleanup(server.Close)
	return server
}

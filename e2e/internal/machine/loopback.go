package machine

import (
	"errors"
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
	server := &httptest.Server{Config: &http.Server{Handler: handler}}
	m.Check(m.inNetwork(func() (err error) {
		server.Listener, err = net.Listen("tcp4", address)
		return err
	}))
	m.T.Cleanup(server.Close)
	return server
}

// inNetwork calls a function whose new sockets belong to the machine's network.
func (m *Machine) inNetwork(open func() error) error {
	network, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", m.Leader))
	if err != nil {
		return err
	}
	defer network.Close()
	// The thread has to come back: if it ended, so would the machines that it has started (Pdeathsig).
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	own, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	defer own.Close()
	if err := unix.Setns(int(network.Fd()), unix.CLONE_NEWNET); err != nil {
		return err
	}
	return errors.Join(open(), unix.Setns(int(own.Fd()), unix.CLONE_NEWNET))
}

package modules

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/cgi"
	"strings"
	"sync"
	"time"

	"golem/e2e/internal/machine"
)

// The servers that a host with a past reaches only through its proxy.
const (
	outsideScroll  = "http://git." + machine.OutsideDomain + ":7080/site"
	outsideBackups = "rest:http://backup." + machine.OutsideDomain + ":7081/"
)

// startOutside starts pebble, a git server with the scroll's directory, and a store for restic.
func startOutside(m *machine.Machine, domains ...string) {
	m.T.Helper()
	m.Sh("apt-get install -y -qq --no-install-recommends pebble >/dev/null 2>&1")
	preparePebble(m, domains...)
	startPebble(m)
	backend := m.Command("git", "http-backend")
	git := cgi.Handler{Path: backend.Path, Args: backend.Args[1:], Env: append(backend.Env, "GIT_PROJECT_ROOT=/root", "GIT_HTTP_EXPORT_ALL=1")}
	m.ServerAt("127.0.0.1:7080", git.ServeHTTP).Start()
	store := &resticStore{files: map[string][]byte{}}
	m.ServerAt("127.0.0.1:7081", store.serve).Start()
}

// A resticStore keeps a repository in memory, and speaks version 2 of restic's REST protocol.
type resticStore struct {
	mu    sync.Mutex
	files map[string][]byte
}

func (s *resticStore) serve(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	s.mu.Lock()
	defer s.mu.Unlock()
	data, exists := s.files[r.URL.Path]
	switch {
	case err != nil:
		http.Error(w, err.Error(), http.StatusBadRequest)
	case r.URL.Query().Has("create"):
	case r.Method == http.MethodPost:
		s.files[r.URL.Path] = body
	case r.Method == http.MethodDelete:
		delete(s.files, r.URL.Path)
	case strings.HasSuffix(r.URL.Path, "/"):
		s.list(w, r.URL.Path)
	case exists:
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(data))
	default:
		http.NotFound(w, r)
	}
}

func (s *resticStore) list(w http.ResponseWriter, dir string) {
	entries := []map[string]any{}
	for path, data := range s.files {
		if name, isInDir := strings.CutPrefix(path, dir); isInDir {
			entries = append(entries, map[string]any{"name": name, "size": len(data)})
		}
	}
	w.Header().Set("Content-Type", "application/vnd.x.restic.rest.v2")
	_ = json.NewEncoder(w).Encode(entries) // restic reports a broken answer
}

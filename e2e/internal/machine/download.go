package machine

import (
	"crypto/sha256"
	"fmt"
)

// Downloaded returns the blocks that start a server with a text, and fetch that text to a path. The file's block gets more lines.
// A plan does not know the content of such a file.
func (m *Machine) Downloaded(path, text, lines string) string {
	m.T.Helper()
	m.Write("/run/download", fmt.Sprintf("HTTP/1.0 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(text), text))
	m.Write("/run/systemd/system/download.socket", "[Socket]\nListenStream=127.0.0.1:8099\nAccept=yes\n")
	m.Write("/run/systemd/system/download@.service", "[Service]\nStandardInput=socket\nExecStart=-/bin/sh -c 'sed -n /^.$$/q; cat /run/download'\n")
	m.Sh("systemctl daemon-reload")
	return `service "download.socket" { state = "running" }` + "\n" +
		fmt.Sprintf("file %q {\n  source = \"http://127.0.0.1:8099/\"\n  sha256 = \"%x\"\n  %s\n}\n", path, sha256.Sum256([]byte(text)), lines)
}

package machine

import (
	"fmt"
	"os"
	"path/filepath"
)

// Example copies an example into the machine, and says where it lies there.
func (m *Machine) Example(name string) string {
	m.T.Helper()
	m.WantsEffect = true
	return m.ExampleFrom("../../examples", name)
}

// ExampleFrom is Example for another directory of examples.
func (m *Machine) ExampleFrom(dir, name string) string {
	m.T.Helper()
	m.CopyTree(filepath.Join(dir, name), "/root/"+name)
	return "/root/" + name
}

// CopyTree copies the files below a directory into the machine. It follows links, which is how examples have modules.
func (m *Machine) CopyTree(from, to string) {
	m.T.Helper()
	entries, err := os.ReadDir(from)
	m.Check(err)
	for _, entry := range entries {
		path := filepath.Join(from, entry.Name())
		info, err := os.Stat(path)
		m.Check(err)
		if info.IsDir() {
			m.CopyTree(path, to+"/"+entry.Name())
			continue
		}
		text, err := os.ReadFile(path)
		m.Check(err)
		m.Write(to+"/"+entry.Name(), string(text))
	}
}

// Page is what a web server in the machine answers.
func (m *Machine) Page(port int) string {
	m.T.Helper()
	return m.Must("bash", "-c", PageOf(port))
}

// PageOf is a command of bash that asks a web server for its first page.
func PageOf(port int) string {
	return fmt.Sprintf(`exec 3<>/dev/tcp/127.0.0.1/%d && printf 'GET / HTTP/1.0\r\nHost: localhost\r\n\r\n' >&3 && cat <&3`, port)
}

package fake

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
)

// ownMember is the member of a .deb file that holds the Package as JSON. dpkg ignores members that begin with "_".
const ownMember = "_fake"

// deb builds the package's .deb file, with control files in the real format.
func (p *Package) deb() ([]byte, error) {
	var control bytes.Buffer
	w := tar.NewWriter(&control)
	var all error
	for _, file := range [][2]string{
		{"control", p.stanza("")},
		{"conffiles", strings.Join(slices.Sorted(maps.Keys(p.Conffiles)), "\n")},
		{"postrm", p.Postrm},
	} {
		if file[1] != "" {
			err := w.WriteHeader(&tar.Header{Name: "./" + file[0], Typeflag: tar.TypeReg, Mode: 0o644, Size: int64(len(file[1]))})
			if err == nil {
				_, err = w.Write([]byte(file[1]))
			}
			all = errors.Join(all, err)
		}
	}
	own, err := json.Marshal(p)
	if all = errors.Join(all, err, w.Close()); all != nil {
		return nil, all
	}
	file := []byte("!<arch>\n")
	for _, member := range []struct {
		name string
		body []byte
	}{{"debian-binary", []byte("2.0\n")}, {"control.tar", control.Bytes()}, {ownMember, own}} {
		file = fmt.Appendf(file, "%-16s%-12d%-6d%-6d%-8s%-10d`\n", member.name, 0, 0, 0, "100644", len(member.body))
		file = append(file, member.body...)
		if len(member.body)%2 == 1 {
			file = append(file, '\n')
		}
	}
	return file, nil
}

// readDeb reads a package file that deb made.
func readDeb(file string) (*Package, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	at := bytes.LastIndex(data, []byte(ownMember+strings.Repeat(" ", 16-len(ownMember))))
	if at < 0 {
		return nil, errors.New("it is no package file of the fake's")
	}
	p := &Package{}
	return p, json.Unmarshal(data[at+60:], p)
}

package watch

import (
	"encoding/json"
	"reflect"
	"testing"

	"golem/reconcilers/host"
)

// Released golems write and read their logs with encoding/json.
func TestTheHandwrittenLogEntryEncoderMatchesTheJSONPackage(t *testing.T) {
	file := host.Node{Type: host.File, Mode: 0o4755, UID: 1, GID: 2, Size: 3, Hash: "ab", Flags: 16, Mtime: -5, Links: 2}
	nodes := []host.Node{
		host.Nothing(), file, {Type: host.Link, Target: "\xff"}, {Type: host.Dir, Xattrs: map[string][]byte{"user.a": {0}}, Mount: true},
	}
	entries := []entry{{End: true}, {Gap: "a\nb"}, {Time: 1, Staged: []string{".new"}}, {Parameter: "/p", Sum: "ab"}, {Signalled: 7}}
	for _, p := range []host.Bytes{"/a", "/a \"b\"\n\\", "/<ä>&\u2028", "/\xff"} {
		for _, n := range nodes {
			entries = append(entries,
				entry{Path: p, Node: &n, Result: true}, entry{Path: p, Node: &n, Author: "ä\n", Ahead: true},
				entry{Path: p, Node: &n, Author: "a", Born: 1 << 61, Bytes: true})
		}
	}
	for _, e := range entries {
		var got entry
		if err := json.Unmarshal(e.line(), &got); err != nil || !reflect.DeepEqual(got, e) {
			t.Errorf("%+v is written as %s: %v", e, e.line(), err)
		}
		for _, line := range [][]byte{e.line(), append(host.Encode(e), '\n')} {
			if got, err := parseEntry(line); err != nil || !reflect.DeepEqual(got, e) {
				t.Errorf("%s is read as %+v: %v", line, got, err)
			}
		}
	}
}

package watch

import (
	"encoding/json"
	"unicode/utf8"

	"golem/internal/quickjson"
	"golem/reconcilers/host"
)

// An entry is one line of JSON in a log. If it has Bytes, the content of its file follows the line.
type entry struct {
	Path   host.Bytes `json:"path,omitempty"`
	Author string     `json:"author,omitempty"`
	Node   *host.Node `json:"node,omitempty"`
	Born   int64      `json:"born,omitempty"`
	Bytes  bool       `json:"bytes,omitempty"`
	Ahead  bool       `json:"ahead,omitempty"`
	// Result is true if Node is the path's state after a change, and false if it is the state before.
	Result bool `json:"result,omitempty"`
	// Gap describes a change that could not be recorded.
	Gap string `json:"gap,omitempty"`
	// Signalled is the PID of a process that was sent a reload signal.
	Signalled int `json:"signalled,omitempty"`
	// Parameter is a file in /proc/sys that the command opened for writing. Sum is the SHA-256 of its previous value.
	Parameter string `json:"parameter,omitempty"`
	Sum       string `json:"sum,omitempty"`
	// Time is when a command began, in nanoseconds.
	Time int64 `json:"time,omitempty"`
	// Staged lists the extensions of the command's temporary files, like ".dpkg-new". It is set together with Time.
	Staged []string `json:"staged,omitempty"`
	// End marks the end of a command. The final states of all its paths precede it in the log.
	End bool `json:"end,omitempty"`
	// Sealed is true if all earlier entries were synced before this one was written. End implies the same.
	Sealed bool `json:"sealed,omitempty"`

	at int64 // the offset of the file's content in the log
}

// line encodes the entry as one line of JSON. Path entries avoid reflection, because an upgrade logs tens of thousands.
func (e *entry) line() []byte {
	if e.Node == nil || !utf8.ValidString(string(e.Path)) {
		return append(host.Encode(*e), '\n')
	}
	b := quickjson.AppendText(append(make([]byte, 0, host.NodeRoom), `{"path":`...), string(e.Path))
	if e.Author != "" {
		b = quickjson.AppendText(append(b, `,"author":`...), e.Author)
	}
	b = e.Node.AppendJSON(append(b, `,"node":`...))
	b = quickjson.AppendField(b, `,"born":`, e.Born)
	if e.Bytes {
		b = append(b, `,"bytes":true`...)
	}
	if e.Ahead {
		b = append(b, `,"ahead":true`...)
	}
	if e.Result {
		b = append(b, `,"result":true`...)
	}
	return append(b, "}\n"...)
}

// parseEntry decodes one line of a log.
func parseEntry(line []byte) (entry, error) {
	var e entry
	r := quickjson.Read(line)
	r.Must(`{"path":`)
	e.Path = host.Bytes(r.Text())
	if r.Passes(`,"author":`) {
		e.Author = string(r.Text())
	}
	r.Must(`,"node":`)
	node, isSimple := host.QuickNode(r.Value(), "", "")
	e.Node = &node
	e.Born = r.Field(`,"born":`)
	e.Bytes = r.Passes(`,"bytes":true`)
	e.Ahead = r.Passes(`,"ahead":true`)
	e.Result = r.Passes(`,"result":true`)
	r.Must("}\n")
	if isSimple && r.Whole() {
		return e, nil
	}
	var other entry
	err := json.Unmarshal(line, &other)
	return other, err
}

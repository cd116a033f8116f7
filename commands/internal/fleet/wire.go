package fleet

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"time"

	"golem/apply"
	"golem/plan"
	"golem/scrolls"
	"golem/state"
)

// Both ends are one build of golem, so the format has no version. A frame is a byte with its kind, four bytes with the
// length, and that many bytes.
type frame struct {
	kind byte
	body []byte
}

// The kinds of frames.
const (
	framePing = 'p' // both ways: the sender lives

	frameRequest   = 'q' // a request, as JSON
	frameFile      = 'f' // the hash of a file, whose bytes follow in frameBytes
	frameBytes     = 'b'
	frameInterrupt = 'i'
	frameKeys      = 'k' // typed at the terminal
	frameSize      = 'w' // the terminal's new Size, as JSON
	frameInput     = 'n' // a chunk of standard input, for a frameWant; empty at its end
	frameBye       = 'x' // every answer has arrived

	frameAnswer   = 'A' // an answer, as JSON
	frameOutput   = 'O' // standard output, for Order.Stream
	frameWant     = 'W' // send the next frameInput
	frameSaved    = 'S' // a chunk of the plan file, for Order.Save
	frameLog      = 'L' // a line about an event
	frameActivity = 'D' // what the run is doing now
)

const (
	maxFrame  = 128 << 20
	chunkSize = 64 << 10
)

// These limit how long one end waits for the other. Tests shorten them.
var (
	pingEvery   = 5 * time.Second
	silenceTime = 30 * time.Second
	loginTime   = time.Minute
	lingerTime  = 2 * time.Second // for ssh to end after the last frame
)

var (
	errNonsense = errors.New("it answers what no golem would")
	errEndless  = errors.New("its answer is too long, or has no end")
	errSilent   = errors.New("the connection went silent")
)

func (f frame) bytes() []byte {
	b := append(make([]byte, 0, 5+len(f.body)), f.kind)
	return append(binary.BigEndian.AppendUint32(b, uint32(len(f.body))), f.body...)
}

// readFrame takes memory for the bytes that arrive, not for those that a length announces.
func readFrame(r *bufio.Reader) (frame, error) {
	var head [5]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return frame{}, err
	}
	size := binary.BigEndian.Uint32(head[1:])
	if !bytes.ContainsRune([]byte("pqfbikwnxAOWSLD"), rune(head[0])) {
		return frame{}, errNonsense
	}
	if size > maxFrame {
		return frame{}, errEndless
	}
	var body bytes.Buffer
	_, err := io.CopyN(&body, r, int64(size))
	return frame{head[0], body.Bytes()}, err
}

// A request asks the far end for one thing.
type request struct {
	// Args is the command line. Its flags name the host's root and journal.
	Args []scrolls.ExactText `json:",omitempty"`

	Facts  bool               `json:",omitempty"`
	Disk   *scrolls.DiskQuery `json:",omitempty"`
	Data   *dataQuery         `json:",omitempty"`
	Lacks  []string           `json:",omitempty"` // which of these files, by hash, must be sent
	Runs   *string            `json:",omitempty"` // of the scroll of this name; "" for all
	Commit *string            `json:",omitempty"` // that was last applied, of the scroll of this name
	Clones bool               `json:",omitempty"` // the AppliedClones
	Reboot bool               `json:",omitempty"` // how far the last reboot is
	Fetch  string             `json:",omitempty"` // the outcome of an earlier order, by its ticket
	Order  *Order             `json:",omitempty"`
	// Scroll is the packed scroll of this order and all later ones.
	Scroll json.RawMessage `json:",omitempty"`
}

// A dataQuery is a data block to read.
type dataQuery struct {
	Stored json.RawMessage
	Label  string
}

// An answer has the fields that its request asked for.
type answer struct {
	Failed *Outcome `json:",omitempty"` // the request itself
	Error  string   `json:",omitempty"` // why a file or data could not be read

	Facts   map[string]any        `json:",omitempty"`
	Policy  scrolls.ExactText     `json:",omitempty"` // the path of golem.hcl; Disk has the file
	Disk    scrolls.DiskAnswer    `json:",omitzero"`
	Values  map[string]string     `json:",omitempty"`
	Lacks   []string              `json:",omitempty"`
	Commit  string                `json:",omitempty"`
	Clones  AppliedClones         `json:",omitempty"`
	Runs    *apply.PastRuns       `json:",omitempty"`
	Reboot  *apply.RebootProgress `json:",omitempty"`
	Outcome *Outcome              `json:",omitempty"`
}

// An Order says how the far end runs a command line.
type Order struct {
	Origin   state.Origin
	Clone    Clone `json:",omitzero"`
	Assigned bool  `json:",omitempty"` // the inventory names the scroll for this host
	// Hold ends a run when it has a plan, and Shown is what such a run returned: this one applies only that plan.
	Hold  bool            `json:",omitempty"`
	Shown json.RawMessage `json:",omitempty"`
	// Ticket is the name under which the host keeps the outcome until it has arrived; "" if it need not.
	Ticket string `json:",omitempty"`
	// Save has the host send the plan file that --out writes. Saved is the user's name for a plan file that was sent, which
	// is the command's argument. Sources is the digest of the files that the plan's scroll is made of; "" if they are gone.
	Save    bool   `json:",omitempty"`
	Saved   string `json:",omitempty"`
	Sources string `json:",omitempty"`
	// Piped gives the command this machine's standard input.
	Piped bool `json:",omitempty"`

	CanAsk  bool // a person can approve the plan
	Watched bool // a person sees a failure, so on_failure need not run
	Color   bool
	Columns int
	Log     bool // send a line for each event
	Live    bool // send the activities
	Stream  bool // send standard output as it comes
	// Terminal gives the command a terminal of this size, of the type Term. It implies Stream.
	Terminal *Size  `json:",omitempty"`
	Term     string `json:",omitempty"`
}

// A Size is that of a terminal.
type Size struct{ Columns, Rows int }

// An Outcome is how a command ended on a host.
type Outcome struct {
	Code           int
	Faults         []Fault `json:",omitempty"`
	Stdout, Stderr []byte  `json:",omitempty"`
	// Held says that the run has changes, and waits for approval. Shown is for the Order that applies them.
	Held  bool            `json:",omitempty"`
	Shown json.RawMessage `json:",omitempty"`
	// Run sums up the report or the held plan; nil if there is neither.
	Run     *apply.HostRun `json:",omitempty"`
	Ran     bool           `json:",omitempty"` // it began to apply its plan
	Undone  bool           `json:",omitempty"` // Run.Undone, which its JSON lacks
	Pending bool           `json:",omitempty"` // it is rolled back unless it is confirmed
	Reboots *plan.Reboots  `json:",omitempty"` // of the held plan, or of a run whose reboot is due
	// Packages are those that the held plan of an upgrade changes, and RebootLikely says that one of them may need a reboot.
	Packages     []string `json:",omitempty"`
	RebootLikely bool     `json:",omitempty"`
	// LacksSources says that an upgrade is done without some sources. The rollout goes on, and exits 3.
	LacksSources bool `json:",omitempty"`

	Paused   *plan.Pause `json:",omitempty"` // that refused the run, or that its held plan shows
	Hostname string      `json:",omitempty"` // as its output has it
	User     bool        `json:",omitempty"` // golem did not run as root
}

// A Fault is one error of a command, redacted by the host.
type Fault struct {
	Text, Hint string
	Usage      bool `json:",omitempty"` // the command line is wrong, on any host
	// Mistakes are at places in the scroll, whose text the host does not have.
	Mistakes []scrolls.Told       `json:",omitempty"`
	Sources  []scrolls.SourceText `json:",omitempty"` // of mistakes in the host's own files
}

// The exit codes of a command, as docs/commands.md lists them.
const (
	codeDone        = 0
	codeError       = 1
	codeChanges     = 2
	codePartial     = 3
	codeLocked      = 4
	codeStale       = 5
	codeInterrupted = 130
)

func exact(texts []string) []scrolls.ExactText {
	all := make([]scrolls.ExactText, len(texts))
	for i, text := range texts {
		all[i] = scrolls.ExactText(text)
	}
	return all
}

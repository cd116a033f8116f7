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
	"golem/apply/revisions"
	"golem/commands/fleet/hostlist"
	"golem/commands/fleet/notes"
	"golem/commands/fleet/rollout"
	"golem/commands/status"
	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
	"golem/state"
)

// A frame is one message on the wire: a kind byte, a four-byte length, and the body. Both sides run the same build of
// golem, so the format has no version.
type frame struct {
	kind byte
	body []byte
}

// The kinds of frames. The local golem sends the lowercase ones, and the remote golem the uppercase ones.
const (
	framePing = 'p' // keepalive, in both directions

	frameRequest    = 'q' // a request, as JSON
	frameFileStart  = 'f' // starts an upload: the file's hash, or planFileName; frameFileData frames follow
	frameFileData   = 'b'
	frameInterrupt  = 'i'
	frameKeystrokes = 'k' // input from the user's terminal
	frameResize     = 'w' // the new TerminalSize, as JSON
	frameInput      = 'n' // a chunk of standard input, sent on request; empty at EOF
	frameBye        = 'x' // all responses arrived, so the host may delete its stored outcomes

	frameResponse     = 'A' // a response, as JSON
	frameOutput       = 'O' // standard output, for JobOptions.StreamStdout
	frameInputRequest = 'W' // asks for the next frameInput
	framePlanFile     = 'S' // a chunk of the plan file, for JobOptions.SavePlan
	frameLog          = 'L' // a log line
	frameActivity     = 'D' // progress text for the host's status line
)

const (
	maxFrameSize = 128 << 20
	chunkSize    = 64 << 10
)

// The timing of a connection. These are variables so that tests can shorten them.
var (
	pingInterval    = 5 * time.Second
	idleTimeout     = 30 * time.Second
	loginTimeout    = time.Minute
	exitGracePeriod = 2 * time.Second // how long ssh gets to exit before it is killed
)

var (
	errProtocol        = errors.New("it answers what no golem would")
	errResponseTooLong = errors.New("its answer is too long, or has no end")
	errIdleTimeout     = errors.New("the connection went silent")
)

func (f frame) encode() []byte {
	b := append(make([]byte, 0, 5+len(f.body)), f.kind)
	return append(binary.BigEndian.AppendUint32(b, uint32(len(f.body))), f.body...)
}

// readFrame reads one frame. It allocates as bytes arrive, so that a false length cannot exhaust memory.
func readFrame(r *bufio.Reader) (frame, error) {
	var head [5]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return frame{}, err
	}
	size := binary.BigEndian.Uint32(head[1:])
	if !bytes.ContainsRune([]byte("pqfbikwnxAOWSLD"), rune(head[0])) {
		return frame{}, errProtocol
	}
	if size > maxFrameSize {
		return frame{}, errResponseTooLong
	}
	var body bytes.Buffer
	_, err := io.CopyN(&body, r, int64(size))
	return frame{head[0], body.Bytes()}, err
}

// A request is one query or one command for the remote golem.
type request struct {
	// Args is the command line. Its flags name the host's root and journal.
	Args []scrolls.ExactText `json:"Args,omitempty"`

	Facts             bool                `json:"Facts,omitempty"`
	Disk              *scrolls.DiskQuery  `json:"Disk,omitempty"`
	Data              *dataQuery          `json:"Data,omitempty"`
	QueryMissingFiles []string            `json:"QueryMissingFiles,omitempty"` // asks which of these files, by hash, must be uploaded
	QueryRuns         *string             `json:"QueryRuns,omitempty"`         // asks for the past runs of the named scroll; "" means all
	Selection         revisions.Selection `json:"Selection,omitzero"`          // narrows QueryRuns
	QueryCommit       *string             `json:"QueryCommit,omitempty"`       // asks for the last applied commit of the named scroll
	QueryCheckouts    bool                `json:"QueryCheckouts,omitempty"`    // asks for the checkouts of all scrolls
	QueryClones       bool                `json:"QueryClones,omitempty"`       // asks for the AppliedClones
	QueryHeld         *[]string           `json:"QueryHeld,omitempty"`         // asks for the host's scrolls, without these
	QueryReboot       bool                `json:"QueryReboot,omitempty"`       // asks for the progress of the last reboot
	QueryOutcome      string              `json:"QueryOutcome,omitempty"`      // asks for the outcome of an earlier job, by its OutcomeID
	Order             *JobOptions         `json:"Order,omitempty"`
	// RecordRollback asks the host to store or remove this note.
	RecordRollback *notes.MissedRollback `json:"RecordRollback,omitempty"`
	// Scroll is the encoded scroll for this and all later commands on the connection.
	Scroll json.RawMessage `json:"Scroll,omitempty"`
}

// A dataQuery asks the host to evaluate a data block.
type dataQuery struct {
	Stored json.RawMessage `json:"Stored"`
	Label  string          `json:"Label"`
}

// A response answers a request. Only the requested fields are set.
type response struct {
	Held   []hostlist.Held `json:"Held,omitempty"`
	Failed *Outcome        `json:"Failed,omitempty"` // set if the request itself failed
	Error  string          `json:"Error,omitempty"`  // why a file or data could not be read

	Facts   map[string]any        `json:"Facts,omitempty"`
	Policy  scrolls.ExactText     `json:"Policy,omitempty"` // the path of golem.hcl, whose content is in Disk
	Disk    scrolls.DiskAnswer    `json:"Disk,omitzero"`
	Values  map[string]string     `json:"Values,omitempty"`
	Lacks   []string              `json:"Lacks,omitempty"`
	Commit  string                `json:"Commit,omitempty"`
	Matched string                `json:"Matched,omitempty"` // the commit of the host's status.Match, sent with Commit
	Clones  AppliedClones         `json:"Clones,omitempty"`
	Runs    *revisions.PastRuns   `json:"Runs,omitempty"`
	Now     time.Time             `json:"Now,omitzero"` // the host's clock, sent with Runs
	Reboot  *apply.RebootProgress `json:"Reboot,omitempty"`
	Outcome *Outcome              `json:"Outcome,omitempty"`

	IsLocked bool `json:"IsLocked,omitempty"` // another golem holds the journal; sent with a Reboot that is over

	MissedRollbacks []notes.MissedRollback `json:"MissedRollbacks,omitempty"` // sent with Runs
	Checkouts       []checkout             `json:"Checkouts,omitempty"`       // sent with Runs, too
}

// JobOptions holds the options with which the remote golem runs a command.
type JobOptions struct {
	Origin           state.Origin `json:"Origin"`
	Clone            Clone        `json:"Clone,omitzero"`
	IsScrollAssigned bool         `json:"IsScrollAssigned,omitempty"` // the inventory names the scroll for this host
	// Siblings names the host's other scrolls in this run. MayWait is true if one of them is about to change the host first.
	Siblings []string `json:"Siblings,omitempty"`
	MayWait  bool     `json:"MayWait,omitempty"`
	// HasLaterScroll is true if one of the siblings runs after this scroll. FollowsReboot is true if the plan of an earlier one
	// announces a reboot.
	HasLaterScroll bool `json:"HasLaterScroll,omitempty"`
	FollowsReboot  bool `json:"FollowsReboot,omitempty"`
	// FollowsPlans and UndoOrder are those of apply.Options.
	FollowsPlans bool     `json:"FollowsPlans,omitempty"`
	UndoOrder    []string `json:"UndoOrder,omitempty"`
	// GuardsLogin asks the host to roll back a run that may cut the login off, unless a new login confirms it. FollowsSSHDChange
	// is true if an earlier scroll is about to change sshd, so that the host cannot foresee sshd's settings.
	GuardsLogin       bool `json:"GuardsLogin,omitempty"`
	FollowsSSHDChange bool `json:"FollowsSSHDChange,omitempty"`
	// Blocked lists the leaves that --no-repeat excludes on other hosts, to be skipped here too. IsPlainRollback is true
	// for a rollback in which the user gave no --to. ChosenAt is then the host's newest revision when golem chose the release.
	Blocked         apply.Blocks `json:"Blocked,omitempty"`
	IsPlainRollback bool         `json:"IsPlainRollback,omitempty"`
	ChosenAt        int          `json:"ChosenAt,omitempty"`
	// LoadError is why the scroll did not load. The run fails with it, so that golem status shows the failure.
	LoadError string `json:"LoadError,omitempty"`
	// StopAfterPlan ends the job after planning. To apply that plan, send a second job with ApprovedPlan set to the first
	// job's Outcome.Shown. The second job plans again, and fails if the plans differ.
	StopAfterPlan bool            `json:"StopAfterPlan,omitempty"`
	ApprovedPlan  json.RawMessage `json:"ApprovedPlan,omitempty"`
	// OutcomeID, if set, is an ID under which the host stores the outcome, so that it survives a lost connection.
	OutcomeID string `json:"OutcomeID,omitempty"`
	// SavePlan asks the host to send its plan file, for --out. SavedPlanName, if set, runs the command on the uploaded
	// plan file, and is that file's name in error messages. Sources is the digest of the scroll's local files, or "" if
	// they are missing.
	SavePlan      bool   `json:"SavePlan,omitempty"`
	SavedPlanName string `json:"SavedPlanName,omitempty"`
	Sources       string `json:"Sources,omitempty"`
	// Pins has the commits that git checkouts must get. SharedMigrations is that of host.RunState.
	Pins             host.Pins `json:"Pins,omitempty"`
	SharedMigrations []string  `json:"SharedMigrations,omitempty"`
	// ForwardStdin forwards the local standard input to the command.
	ForwardStdin bool `json:"ForwardStdin,omitempty"`
	// Health is the request for the command compare-checks.
	Health *HealthRequest `json:"Health,omitempty"`
	// Drain is the request for the command drain-state.
	Drain *DrainRequest `json:"Drain,omitempty"`

	CanAsk       bool `json:"CanAsk"`     // a user is present to approve the plan
	IsAttended   bool `json:"IsAttended"` // a user sees any failure, so the on_failure hook need not run
	Color        bool `json:"Color"`
	Columns      int  `json:"Columns"`
	SendEventLog bool `json:"SendEventLog"` // send a log line (frameLog) for each logged apply.Event
	SendProgress bool `json:"SendProgress"` // send progress updates (apply.Activity)
	OmitPlan     bool `json:"OmitPlan"`     // a run prints only its report
	StreamStdout bool `json:"StreamStdout"` // stream standard output instead of collecting it
	// Terminal, if set, runs the command on a pseudo-terminal of this size, with TERM=Term. It implies StreamStdout.
	Terminal *TerminalSize `json:"Terminal,omitempty"`
	Term     string        `json:"Term,omitempty"`
}

// A TerminalSize is the size of a terminal.
type TerminalSize struct {
	Columns int `json:"Columns"`
	Rows    int `json:"Rows"`
}

// An Outcome is the result of a command on a host.
type Outcome struct {
	Code   int           `json:"Code"`
	Faults []RemoteError `json:"Faults,omitempty"`
	Stdout []byte        `json:"Stdout,omitempty"`
	Stderr []byte        `json:"Stderr,omitempty"`
	// AwaitsApproval is true if the run has changes and stopped for approval. To apply them, pass Shown as ApprovedPlan.
	AwaitsApproval bool            `json:"AwaitsApproval,omitempty"`
	Shown          json.RawMessage `json:"Shown,omitempty"`
	// IsAsApproved is true if the plan of a job with both StopAfterPlan and ApprovedPlan equals the approved one.
	IsAsApproved bool `json:"IsAsApproved,omitempty"`
	// WaitsBecause says why a scroll with MayWait cannot be planned yet. IsNew is true if the host does not have the scroll.
	WaitsBecause string `json:"WaitsBecause,omitempty"`
	IsNew        bool   `json:"IsNew,omitempty"`
	// Run summarizes the report, or the plan that awaits approval. It is nil if there is neither.
	Run                *apply.HostRun `json:"Run,omitempty"`
	Ran                bool           `json:"Ran,omitempty"`                // the run started to apply its plan
	NotInEffect        bool           `json:"NotInEffect,omitempty"`        // the report lists a change that is not in effect
	OnlyNotInEffect    bool           `json:"OnlyNotInEffect,omitempty"`    // the run has failed for nothing else
	Undone             bool           `json:"Undone,omitempty"`             // a copy of Run.Undone, which Run's JSON omits
	AwaitsConfirmation bool           `json:"AwaitsConfirmation,omitempty"` // the run is rolled back unless it is confirmed
	Reboots            *plan.Reboots  `json:"Reboots,omitempty"`            // set if the plan includes a reboot, or the finished run needs one
	// GuardsLogin is true if JobOptions.GuardsLogin makes the plan need a confirmation. ChangesSSHD is true if sshd is a reason.
	GuardsLogin bool `json:"GuardsLogin,omitempty"`
	ChangesSSHD bool `json:"ChangesSSHD,omitempty"`
	// Packages lists the packages that a planned upgrade changes. RebootLikely is true if any may need a reboot.
	Packages     []string `json:"Packages,omitempty"`
	RebootLikely bool     `json:"RebootLikely,omitempty"`
	// LacksSources is true if an upgrade succeeded without some apt sources or packages. The rollout continues, but ends
	// with exitPartial.
	LacksSources bool `json:"LacksSources,omitempty"`
	// Deletions has a sentence for each checkpoint that the run has deleted.
	Deletions []string `json:"Deletions,omitempty"`
	// Scroll is the scroll's name. Blocks lists its leaves that --no-repeat skips on this host. OnlyBlocked is true if
	// those skipped leaves are the only failure.
	Scroll      string       `json:"Scroll,omitempty"`
	Blocks      apply.Blocks `json:"Blocks,omitempty"`
	Retry       *apply.Retry `json:"Retry,omitempty"`
	OnlyBlocked bool         `json:"OnlyBlocked,omitempty"`
	// AwaitsCorrection is apply.Report.AwaitsCorrection.
	AwaitsCorrection bool `json:"AwaitsCorrection,omitempty"`
	// OnlyWorse is true if the run made all its changes, and broke a check. Expected has the effects that its plan announced.
	OnlyWorse bool            `json:"OnlyWorse,omitempty"`
	Expected  checks.Expected `json:"Expected,omitzero"`
	// HasChanges is true if golem plan shows changes. Health is the answer of compare-checks.
	HasChanges bool         `json:"HasChanges,omitempty"`
	Health     HealthResult `json:"Health,omitzero"`
	// Commits has the commit of each git branch that the command has used. Migrations lists those of its plan.
	Commits    host.Pins       `json:"Commits,omitempty"`
	Migrations []HostMigration `json:"Migrations,omitempty"`
	// RestoredDatabase is true if the command has restored a database from the backup.
	RestoredDatabase bool `json:"RestoredDatabase,omitempty"`
	// Condition is the answer of drain-state. IsDestroy is true if the run destroys a scroll, also by a saved plan or a rollback.
	Condition rollout.Condition `json:"Condition,omitzero"`
	IsDestroy bool              `json:"IsDestroy,omitempty"`
	// Origins maps scroll names to where they were applied from. Only golem status sets it.
	Origins map[string]status.Origin `json:"Origins,omitempty"`

	Paused         *plan.Pause `json:"Paused,omitempty"`         // the pause that blocked the run, or that its plan shows
	Hostname       string      `json:"Hostname,omitempty"`       // the host's own name, as printed in the plan's heading
	IsUnprivileged bool        `json:"IsUnprivileged,omitempty"` // golem did not run as root
	Outdated       string      `json:"Outdated,omitempty"`       // why the run must be followed by another, like a replaced key for secrets
}

// A RemoteError is one error of a command, redacted by the host.
type RemoteError struct {
	Text         string `json:"Text"`
	Hint         string `json:"Hint"`
	IsUsageError bool   `json:"IsUsageError,omitempty"` // the command line is invalid, regardless of the host
	// Diagnostics holds diagnostics without source snippets, because the host does not have the scroll's text.
	Diagnostics []scrolls.Told       `json:"Diagnostics,omitempty"`
	Sources     []scrolls.SourceText `json:"Sources,omitempty"` // source text for diagnostics in the host's own files
}

// The exit codes of a command, as docs/commands.md lists them.
const (
	exitOK          = 0
	exitError       = 1
	exitChanges     = 2
	exitPartial     = 3
	exitLocked      = 4
	exitStale       = 5
	exitInterrupted = 130
)

func toExactTexts(texts []string) []scrolls.ExactText {
	return convertEach(texts, func(text string) scrolls.ExactText { return scrolls.ExactText(text) })
}

// convertEach returns the result of convert for each element, in order. The result is never nil.
func convertEach[From, To any](all []From, convert func(From) To) []To {
	converted := make([]To, len(all))
	for i, one := range all {
		converted[i] = convert(one)
	}
	return converted
}

package plan

import (
	"cmp"
	"io"
	"strings"
	"time"

	"golem/plan/firstboot"
	"golem/reconcilers/port"
	"golem/reconcilers/system/facts"
	"golem/reconcilers/verify/effect"
	"golem/state"
)

// FormatVersion is the version of the JSON that golem prints. Fields are added without a new version.
const FormatVersion = "1"

// A Document is a plan as JSON; docs/plan.schema.json describes it.
type Document struct {
	FormatVersion string        `json:"format_version"`
	Name          string        `json:"name"`
	Host          string        `json:"host"`
	Revision      int           `json:"revision"`
	Changes       []ChangeJSON  `json:"changes"`
	Updates       int           `json:"updates"`
	Due           []string      `json:"due"`
	Triggered     []runJSON     `json:"triggered,omitempty"`
	Checks        []checkJSON   `json:"checks,omitempty"`
	Recovers      *Recovery     `json:"recovers"`
	Busy          *state.Holder `json:"busy"`        // null unless another golem is running
	RollbackTo    *int          `json:"rollback_to"` // null unless the run is a rollback
	Pending       *PendingJSON  `json:"pending"`     // null unless a run awaits golem confirm
	Units         Units         `json:"units"`
	Summary       Summary       `json:"summary"`
	Unknown       []string      `json:"unknown"`
	ByProducts    []string      `json:"by_products"`
	Backups       []Backup      `json:"backups,omitempty"`
	Remains       []Remaining   `json:"remains"`  // by-products that are not removed
	LeftOut       *LeftOut      `json:"left_out"` // null if the whole scroll is selected
	Unplanned     []Unplanned   `json:"unplanned,omitempty"`
	LostRuns      int           `json:"lost_runs,omitempty"`
	Needs         []LeafNeeds   `json:"needs,omitempty"`
	Data          []DataView    `json:"data,omitempty"`
	Reboot        *facts.Reboot `json:"reboot,omitempty"`
	Paused        *Pause        `json:"paused,omitempty"`
	Reboots       *Reboots      `json:"reboots,omitempty"`
	Upgrade       *port.Upgrade `json:"upgrade,omitempty"`
	Warnings      []Warning     `json:"warnings,omitempty"`

	Checkpoints []port.CheckpointChange `json:"checkpoints,omitempty"`
	NotInEffect []effect.Finding        `json:"not_in_effect"`

	WaitsForBoot []firstboot.Item `json:"waits_for_boot,omitempty"`
	HandOvers    []HandOverView   `json:"hand_overs,omitempty"`
}

// A Remaining is a by-product, like a package's dependency, that golem no longer needs but keeps because others use it.
type Remaining struct {
	Name   string `json:"name"`
	Reason string `json:"reason"`
}

// RemainingOf describes the by-product, like a package's dependency, that t leaves on the host, or returns nil.
func RemainingOf(t *port.Turn) *Remaining {
	if byProduct := TellByProduct(t); byProduct != nil && byProduct.Op == state.Noop {
		return &Remaining{validUTF8(byProduct.Name), validUTF8(byProduct.Why)}
	}
	return nil
}

// ChangeJSON is the JSON form of one glyph's change.
type ChangeJSON struct {
	Leaf         string      `json:"leaf"`
	Key          string      `json:"key"`
	Kind         string      `json:"kind"`
	Op           state.Op    `json:"op"`
	Effect       port.Effect `json:"effect"`
	Reason       string      `json:"reason"`
	Description  string      `json:"description,omitempty"`
	Detail       string      `json:"detail"`
	Before       any         `json:"before"`
	After        any         `json:"after"`
	Diff         string      `json:"diff"`
	Drift        bool        `json:"drift"`
	Sensitive    bool        `json:"sensitive"`
	Irreversible []string    `json:"irreversible"`
	Adopts       bool        `json:"adopts"`
	DuringRun    bool        `json:"known_during_run,omitempty"`
	Leaves       []string    `json:"leaves,omitempty"` // the leaves that share the key

	Services []port.ServiceChange `json:"services,omitzero"` // only of a compose project
	Commits  *state.CommitRange   `json:"commits,omitempty"` // only of a git checkout
}

// reasonInJSON returns the "reason" field of a change. If c.Reason is empty, it uses c.Detail, "added" or "changed".
func reasonInJSON(c LeafChange) string {
	overwritesFile := c.Op == state.Install && c.Effect == port.EffectWrite && c.There
	switch {
	case overwritesFile && c.Reason != "" && c.Detail != "":
		return c.Reason + "; " + strings.TrimPrefix(c.Detail, "; ") // Detail has the replaced file's size and hash
	case c.Reason != "":
		return c.Reason
	case c.Op == state.Replace:
		return "changed"
	case c.Op == state.Install:
		return cmp.Or(c.Detail, "added")
	}
	return c.Detail
}

// Document returns the JSON form of the plan.
func (p *Plan) Document() Document {
	d := p.Outline()
	d.Changes = p.ChangesJSON()
	return d
}

// ChangesJSON returns the JSON form of the plan's changes.
func (p *Plan) ChangesJSON() []ChangeJSON {
	all := make([]ChangeJSON, 0, p.countChanges())
	for c := range p.EachChange {
		c.Reason = port.JoinReasons(c.Reason, c.VerboseReason)
		irreversible := []string{}
		for _, data := range c.KeptData {
			irreversible = append(irreversible, port.JoinReasons("its data stays: "+data.Name, data.Why))
		}
		all = append(all, ChangeJSON{
			Leaf: c.Leaf, Key: string(c.Key), Kind: c.Kind, Op: c.Op, Effect: c.Effect, Reason: validUTF8(reasonInJSON(c)), Detail: validUTF8(c.Detail),
			Before: c.Before, After: c.After, Diff: validUTF8(c.Diff), Drift: c.Drift, Sensitive: c.Secret,
			Irreversible: append(irreversible, c.Irreversible...), Adopts: c.Adopts, DuringRun: c.DuringRun, Leaves: p.leavesSharing(c.Key),
			Services: c.Services, Commits: c.Commits, Description: validUTF8(c.Description),
		})
	}
	return all
}

// Outline returns the Document without Changes, which can be very large.
func (p *Plan) Outline() Document {
	d := Document{
		FormatVersion: FormatVersion, Name: p.Name, Host: p.Host, Revision: p.Revision,
		Updates: len(p.Updates), Due: []string{}, Recovers: p.Recovers, Busy: p.Busy, Pending: p.Pending.JSON(),
		LeftOut: p.excludedByUser(), Unplanned: p.Unplanned, LostRuns: p.Lost, Needs: p.leafNeeds(), Data: p.Data, Reboot: p.Reboot, Units: unitsJSON(p.Effects(), p.actionCounts()), Summary: p.Summary(), Unknown: []string{}, ByProducts: []string{},
		Remains: []Remaining{}, Reboots: p.Reboots, Paused: p.Paused, Upgrade: p.Upgrade, Warnings: p.Warnings, Backups: p.listBackups(),
		NotInEffect: append([]effect.Finding{}, p.NotInEffect...), Checkpoints: p.Checkpoints, WaitsForBoot: p.WaitsForBoot, HandOvers: p.HandOvers,
	}
	d.Triggered, d.Checks = p.dueJSON()
	if p.Back != 0 {
		d.RollbackTo = &p.Back
	}
	for _, key := range p.Unknown {
		d.Unknown = append(d.Unknown, string(key))
	}
	for _, due := range p.Due {
		d.Due = append(d.Due, due.Name())
	}
	for _, c := range p.Checks {
		d.Due = append(d.Due, c.Name())
	}
	for _, t := range p.Wave {
		switch byProduct := p.describeByProduct(t); {
		case byProduct == nil:
		case byProduct.Op == state.Remove:
			d.ByProducts = append(d.ByProducts, validUTF8(byProduct.Name))
		case byProduct.Op == state.Noop:
			d.Remains = append(d.Remains, Remaining{validUTF8(byProduct.Name), validUTF8(byProduct.Why)})
		}
	}
	return d
}

func validUTF8(s string) string { return strings.ToValidUTF8(s, "\uFFFD") }

func formatTimestamp(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05Z") }

// JSON writes the plan as one document.
func (p *Plan) JSON(w io.Writer) error { return WriteJSON(w, p.Document()) }

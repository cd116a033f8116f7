package scrolls

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"
	ctyjson "github.com/zclconf/go-cty/cty/json"
)

// An Output is the value of an output block of the outermost scroll.
type Output struct {
	Name  string
	Value any    // a plain value, as in Attrs
	HCL   string // the same value, formatted as HCL
	// IsSensitive is set if any part of the value is sensitive, and IsWithheld if any part is from a protected file.
	IsSensitive, IsWithheld bool
	// Unknown is the reason why the output has no value, or "".
	Unknown string
}

// Outputs returns the scroll's outputs, sorted by name. Sensitive values are not redacted.
func (c *Console) Outputs() []Output {
	var all []Output
	for _, block := range c.exprs.module.body.Blocks {
		if block.Type != "output" {
			continue
		}
		value, marks := c.exprs.module.outputs.GetAttr(block.Labels[0]).UnmarkDeep()
		o := Output{Name: block.Labels[0]}
		_, o.IsSensitive = marks[sensitive]
		_, o.IsWithheld = marks[withheldMark{}]
		switch {
		case !value.IsWhollyKnown():
			o.Unknown = strings.Join(slices.Compact(c.exprs.readErrorsFor(block.Body.Attributes["value"].Expr)), "; ")
		case !numbersInRange(value):
			o.Unknown = "a number in it is too large"
		default:
			o.Value, o.HCL = fromCty(value), formatValue(value)
		}
		all = append(all, o)
	}
	slices.SortFunc(all, func(a, b Output) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// OutputsFile is the name of the file beside an inventory that has its hosts' saved outputs.
const OutputsFile = "golem.outputs.json"

// SavedOutputs are the contents of an OutputsFile: values keyed by host name, then by output name.
type SavedOutputs map[string]map[string]json.RawMessage

// OutputsPath returns the path of the inventory's OutputsFile, which need not exist.
func (inv *Inventory) OutputsPath() string {
	return filepath.Join(filepath.Dir(filepath.Clean(inv.Path)), OutputsFile)
}

// ReadOutputs reads the inventory's OutputsFile, and gives each host its outputs. Call it before the first load.
func (inv *Inventory) ReadOutputs() (SavedOutputs, error) {
	path, saved := inv.OutputsPath(), SavedOutputs{}
	text, err := readBytes("outputs", path)
	if errors.Is(err, fs.ErrNotExist) && !isDanglingLink(path) {
		return saved, nil
	}
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(text, &saved); err != nil || saved == nil {
		return nil, fmt.Errorf("read outputs %s: %s", path, describeOutputsError(text, err))
	}
	for _, m := range inv.Hosts {
		m.outputs = map[string]cty.Value{}
		for _, name := range slices.Sorted(maps.Keys(saved[m.Name])) {
			var value ctyjson.SimpleJSONValue
			if err := value.UnmarshalJSON(saved[m.Name][name]); err != nil {
				return nil, fmt.Errorf("read outputs %s: %q of %s: %w", path, name, m.Name, err)
			}
			m.outputs[name] = value.Value
		}
	}
	inv.Digest = fmt.Sprintf("%x", sha256.Sum256(append(text, inv.Digest...)))
	return saved, nil
}

func describeOutputsError(text []byte, err error) string {
	wrong, isSyntax := errors.AsType[*json.SyntaxError](err)
	if !isSyntax {
		return `it is not like {"HOST": {"OUTPUT": "value"}}`
	}
	if at := bytes.Index(text, []byte("<<<<<<<")); at >= 0 {
		return fmt.Sprintf("line %d has a merge conflict", positionAt(text, at).Line)
	}
	return fmt.Sprintf("line %d: %v", positionAt(text, int(wrong.Offset)).Line, err)
}

package scrolls

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"
	"go.yaml.in/yaml/v4"

	"golem/internal/pattern"
)

// ansible-inventory prints 416 for `mode: 0640`, and "yes" for an INI file's `tls=yes`. Ansible's modules know what both mean.
// golem finds the number's spelling in the inventory's files, and the meaning in the variable's type.

// An ansibleScalar is a value as ansible-inventory prints it, with the nearest key above it.
type ansibleScalar struct{ key, value string }

// ansibleSpellings has the places where the values of an Ansible inventory are written.
type ansibleSpellings map[ansibleScalar]ansibleSpelling

type ansibleSpelling struct {
	file  string
	octal string // like "0640"; "" for any other value
}

var (
	// octalNumber matches a number that YAML 1.1 or Python reads as octal.
	octalNumber = pattern.Of(`^0o?([0-7][0-7_]*)$`)
	// keyWithOctal finds such numbers in an INI file, and in YAML that only Ansible's parser accepts.
	keyWithOctal = pattern.Of(`(?m)(\w+)[ \t]*[:=][ \t]*(0o?[0-7]+)(?:[\s,}]|$)`)
)

// ReadSpellings notes how a file of an Ansible inventory writes its values. Call it before the first load.
func (inv *Inventory) ReadSpellings(file string, text []byte) {
	var root yaml.Node
	if yaml.Unmarshal(text, &root) == nil {
		inv.readSpellingsIn(file, "", &root, true)
	}
	for _, match := range keyWithOctal().FindAllSubmatch(text, -1) {
		inv.noteSpelling(file, string(match[1]), string(match[2]))
	}
}

// readSpellingsIn follows an alias only to its scalars, because a mapping has been read at its anchor.
func (inv *Inventory) readSpellingsIn(file, key string, n *yaml.Node, isInPlace bool) {
	switch {
	case n.Kind == yaml.ScalarNode && n.Style == 0:
		inv.noteSpelling(file, key, n.Value)
	case n.Kind == yaml.AliasNode && isInPlace:
		inv.readSpellingsIn(file, key, n.Alias, false)
	case n.Kind == yaml.MappingNode && isInPlace:
		for i := 1; i < len(n.Content); i += 2 {
			inv.readSpellingsIn(file, n.Content[i-1].Value, n.Content[i], true)
		}
	case n.Kind == yaml.DocumentNode, n.Kind == yaml.SequenceNode:
		for _, item := range n.Content {
			inv.readSpellingsIn(file, key, item, isInPlace)
		}
	}
}

func (inv *Inventory) noteSpelling(file, key, text string) {
	spelling := ansibleSpelling{file: file}
	if match := octalNumber().FindStringSubmatch(text); match != nil {
		digits := strings.ReplaceAll(match[1], "_", "")
		if n, err := strconv.ParseUint(digits, 8, 64); err == nil && n > 7 { // 07 is 7 in any base
			text, spelling.octal = strconv.FormatUint(n, 10), "0"+digits
			inv.Digest = fmt.Sprintf("%x", sha256.Sum256([]byte(inv.Digest+key+spelling.octal)))
		}
	}
	if scalar := (ansibleScalar{key, text}); inv.spellings[scalar].octal == "" {
		inv.spellings[scalar] = spelling
	}
}

// of returns the spelling of a string or a number.
func (s ansibleSpellings) of(key string, value cty.Value) ansibleSpelling {
	return s[ansibleScalar{key, ansibleText(value)}]
}

// ansibleText returns a string or a number as text, and "" for any other value.
func ansibleText(value cty.Value) string {
	switch value, _ = value.Unmark(); {
	case value.IsNull():
		return ""
	case value.Type() == cty.String:
		return value.AsString()
	case value.Type() == cty.Number:
		return value.AsBigFloat().Text('f', -1)
	}
	return ""
}

// ansibleBools has the words that Ansible takes for a boolean, in any case.
var ansibleBools = map[string]bool{
	"true": true, "yes": true, "on": true, "y": true, "t": true, "1": true,
	"false": false, "no": false, "off": false, "n": false, "f": false, "0": false,
}

// An ansibleReader gives the values of an Ansible inventory their meaning.
type ansibleReader struct {
	spellings ansibleSpellings
	// unclear is an octal number for which no type says whether its text or its value is meant.
	unclear *ansibleScalar
}

// read returns a value for the given type: an octal number as its text for a string, and Ansible's words for a bool.
// The type cty.NilType stands for a part that the variable drops.
func (r *ansibleReader) read(key string, value cty.Value, typ cty.Type) cty.Value {
	plain, marks := value.Unmark()
	switch {
	case plain.IsNull() || typ == cty.NilType:
		return value
	case plain.Type().IsTupleType():
		items := plain.AsValueSlice()
		for i := range items {
			items[i] = r.read(key, items[i], partType(typ, "", i))
		}
		return cty.TupleVal(items).WithMarks(marks)
	case plain.Type().IsObjectType():
		parts := plain.AsValueMap()
		for _, name := range slices.Sorted(maps.Keys(parts)) {
			parts[name] = r.read(name, parts[name], partType(typ, name, -1))
		}
		return cty.ObjectVal(parts).WithMarks(marks)
	}
	truth, isTruth := ansibleBools[strings.ToLower(ansibleText(plain))]
	octal := r.spellings.of(key, plain).octal
	switch isOctal := octal != "" && plain.Type() == cty.Number; {
	case isTruth && typ == cty.Bool:
		return cty.BoolVal(truth).WithMarks(marks)
	case isOctal && typ == cty.String:
		return cty.StringVal(octal).WithMarks(marks)
	case isOctal && typ == cty.DynamicPseudoType:
		r.unclear = &ansibleScalar{key, ansibleText(plain)}
		return cty.StringVal(octal).WithMarks(marks)
	}
	return value
}

// partType returns the type of an object's attribute, or of the item with an index that is not negative.
func partType(typ cty.Type, name string, index int) cty.Type {
	switch {
	case typ == cty.DynamicPseudoType:
		return typ
	case typ.IsCollectionType():
		return typ.ElementType()
	case typ.IsObjectType() && typ.HasAttribute(name):
		return typ.AttributeType(name)
	case typ.IsTupleType() && index >= 0 && index < typ.Length():
		return typ.TupleElementType(index)
	}
	return cty.NilType
}

// asWritten returns an inventory's value with the text of each octal number.
func (g *variableInput) asWritten(name string) cty.Value {
	if g.spellings == nil {
		return g.value
	}
	return (&ansibleReader{spellings: g.spellings}).read(name, g.value, cty.DynamicPseudoType)
}

// ansibleInput returns the value of an Ansible inventory for a variable. It refuses an octal number that has no type.
func (r *variableReader) ansibleInput(v *variable, g *variableInput) (value cty.Value, ok bool) {
	reader := &ansibleReader{spellings: g.spellings}
	value = reader.read(v.name, g.value, v.typ)
	if reader.unclear == nil {
		return value, true
	}
	number, spelling := *reader.unclear, g.spellings[*reader.unclear]
	problem := fmt.Sprintf("Ansible reads %s as the number %s. Quote it there, as in %s: %q", spelling.octal, number.value, number.key, spelling.octal)
	if v.secret || value.ContainsMarked() {
		problem = "Ansible reads a number with a leading 0 as octal. Quote it there"
	}
	r.log.fail("Variable cannot be read", fmt.Sprintf("The value of %q, from %s: %s, or give the variable a type.", v.name, spelling.file, problem), v.block.DefRange())
	return value, false
}

// describeAnsibleMismatch names the value of an Ansible inventory that does not fit a variable's type, and its file.
func (g *variableInput) describeAnsibleMismatch(v *variable, value cty.Value, err error) string {
	file := cmp.Or(g.spellings.of(v.name, g.value).file, g.source)
	switch {
	case value.Type() == cty.String:
		return fmt.Sprintf("; %s, from %s, is given", quoteBriefly(value.AsString()), file)
	case value.Type() == cty.Number:
		return fmt.Sprintf("; %s, from %s, is given", ansibleText(value), file)
	case value.Type().IsPrimitiveType() || v.typ.IsPrimitiveType():
		return fmt.Sprintf("; %s, from %s, is given", describeValue(value), file)
	}
	return fmt.Sprintf("; in its value from %s: %s", file, describeConversionError(err))
}

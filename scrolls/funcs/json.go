package funcs

import (
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"
)

// decodeJSON gives the value of cty's jsondecode in one pass. cty reads each value once more for each level above it.
func decodeJSON(text string) (cty.Value, error) {
	in := jsontext.NewDecoder(strings.NewReader(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	value, err := readJSON(in)
	if err == nil {
		if _, next := in.ReadToken(); errors.Is(next, io.EOF) {
			return value, nil
		}
		err = errors.New("more text follows the JSON value")
	}
	offset := in.InputOffset()
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		offset, err = syntax.ByteOffset, syntax.Err
	} else if errors.Is(err, io.EOF) {
		return cty.NilVal, errors.New("it has no JSON value")
	}
	return cty.NilVal, fmt.Errorf("line %d: %w", 1+strings.Count(text[:min(int(offset), len(text))], "\n"), err)
}

func readJSON(in *jsontext.Decoder) (cty.Value, error) {
	if kind := in.PeekKind(); (kind == '[' || kind == '{') && in.StackDepth() == maxDepth {
		return cty.NilVal, errTooDeep
	}
	token, err := in.ReadToken()
	if err != nil {
		return cty.NilVal, err
	}
	switch token.Kind() {
	case '[':
		return readJSONArray(in)
	case '{':
		return readJSONObject(in)
	case '"':
		return cty.StringVal(token.String()), nil
	case '0':
		return numberOf(token.String())
	case 'n':
		return cty.NullVal(cty.DynamicPseudoType), nil
	default:
		return cty.BoolVal(token.Bool()), nil
	}
}

// numberOf is cty.ParseNumberVal, and faster for whole numbers.
func numberOf(text string) (cty.Value, error) {
	const ctysPrecision = 512
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && n != 0 { // zero may have a sign
		return cty.NumberVal(new(big.Float).SetPrec(ctysPrecision).SetInt64(n)), nil
	}
	return cty.ParseNumberVal(text)
}

func readJSONArray(in *jsontext.Decoder) (cty.Value, error) {
	const maxPart = 1 << 16 // a slice that grows further is copied many times, and its copies count against ulimit -d
	var parts [][]cty.Value
	var items []cty.Value
	for in.PeekKind() != ']' {
		if len(items) == maxPart {
			parts, items = append(parts, items), make([]cty.Value, 0, maxPart)
		}
		item, err := readJSON(in)
		if err != nil {
			return cty.NilVal, err
		}
		items = append(items, item)
	}
	_, err := in.ReadToken()
	return cty.TupleVal(slices.Concat(append(parts, items)...)), err
}

// readJSONObject lets the last of two equal keys count if their values have one type, as cty does.
func readJSONObject(in *jsontext.Decoder) (cty.Value, error) {
	attrs := map[string]cty.Value{}
	for in.PeekKind() != '}' {
		token, err := in.ReadToken()
		if err != nil {
			return cty.NilVal, err
		}
		key := cty.NormalizeString(token.String())
		value, err := readJSON(in)
		if err != nil {
			return cty.NilVal, err
		}
		if earlier, isRepeated := attrs[key]; isRepeated && !earlier.Type().Equals(value.Type()) {
			return cty.NilVal, fmt.Errorf("duplicate %q property in JSON object", key)
		}
		attrs[key] = value
	}
	_, err := in.ReadToken()
	return cty.ObjectVal(attrs), err
}

package scrolls

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"

	"golem/internal/quickjson"
)

// storedGlyph is the JSON form of a Glyph in the journal. See Glyph for the fields.
type storedGlyph struct {
	Kind          string              `json:"kind"`
	Key           Key                 `json:"key"`
	Version       int                 `json:"version"`
	Attrs         map[string]any      `json:"attrs"`
	Exact         ExactAttrs          `json:"exact,omitempty"`
	Secret        []string            `json:"secret,omitempty"`
	Protect       bool                `json:"protect,omitempty"`
	OnUndeclare   string              `json:"on_undeclare,omitempty"`
	Adopt         bool                `json:"adopt,omitempty"`
	SecretParts   []string            `json:"secret_parts,omitempty"`
	SecretEntries map[string][]string `json:"secret_entries,omitempty"`
	Masked        map[string]string   `json:"masked,omitempty"`
	Withheld      []string            `json:"withheld,omitempty"`
	// Older versions of golem ignore Shares, and see only the merged glyph.
	Shares []storedShare `json:"shares,omitempty"`
	Uses   []OutputUse   `json:"uses,omitempty"`

	SecretPieces []string `json:"secret_pieces,omitempty"`
}

type storedShare struct {
	Leaf   string          `json:"leaf"`
	Gone   bool            `json:"gone,omitempty"`
	Scroll int64           `json:"scroll,omitempty"`
	Glyph  json.RawMessage `json:"glyph"`
	// Also lists the next leaves in Glyph.Shares whose declarations equal this one (see maxUngroupedShares).
	Also []string `json:"also,omitempty"`
}

// If more than maxUngroupedShares leaves declare a key, consecutive identical declarations are stored once. That saves
// space, since the journal gets a new version of the glyph for each leaf that is added.
const maxUngroupedShares = 16

// MarshalStored encodes the glyph for the journal. Equal glyphs give equal bytes, regardless of their leaf or file.
func (g *Glyph) MarshalStored() ([]byte, error) { return g.AppendStored(nil) }

// AppendStored appends the result of MarshalStored to b.
func (g *Glyph) AppendStored(b []byte) ([]byte, error) {
	b = quickjson.AppendText(append(b, `{"kind":`...), g.Kind)
	b = quickjson.AppendText(append(b, `,"key":`...), string(g.Key))
	b = strconv.AppendInt(append(b, `,"version":`...), int64(g.Version), 10)
	b, err := quickjson.Append(append(b, `,"attrs":`...), map[string]any(g.Attrs))
	if exact := g.Attrs.Exact(); exact != nil && err == nil {
		b, err = quickjson.Append(append(b, `,"exact":`...), map[string]any(exact))
	}
	if err != nil {
		return nil, fmt.Errorf("encode glyph %s: %w", g.Key, err)
	}
	if len(g.Secret) > 0 {
		b = quickjson.AppendTexts(append(b, `,"secret":`...), g.Secret)
	}
	if g.Protect {
		b = append(b, `,"protect":true`...)
	}
	if g.OnUndeclare != "" {
		b = quickjson.AppendText(append(b, `,"on_undeclare":`...), g.OnUndeclare)
	}
	if g.Adopt {
		b = append(b, `,"adopt":true`...)
	}
	if len(g.SecretParts) > 0 {
		b = quickjson.AppendTexts(append(b, `,"secret_parts":`...), g.SecretParts)
	}
	if len(g.SecretEntries) > 0 {
		entries, err := json.Marshal(g.SecretEntries)
		if err != nil {
			return nil, fmt.Errorf("encode glyph %s: %w", g.Key, err)
		}
		b = append(append(b, `,"secret_entries":`...), entries...)
	}
	if len(g.Masked) > 0 {
		masked, err := json.Marshal(g.Masked)
		if err != nil {
			return nil, fmt.Errorf("encode glyph %s: %w", g.Key, err)
		}
		b = append(append(b, `,"masked":`...), masked...)
	}
	if len(g.Withheld) > 0 {
		b = quickjson.AppendTexts(append(b, `,"withheld":`...), g.Withheld)
	}
	if len(g.Shares) > 0 {
		if b, err = appendShares(append(b, `,"shares":`...), g.Shares); err != nil {
			return nil, err
		}
	}
	if len(g.Uses) > 0 {
		if b, err = quickjson.Append(append(b, `,"uses":`...), g.Uses); err != nil {
			return nil, fmt.Errorf("encode glyph %s: %w", g.Key, err)
		}
	}
	if len(g.SecretPieces) > 0 {
		b = quickjson.AppendTexts(append(b, `,"secret_pieces":`...), g.SecretPieces)
	}
	return append(b, '}'), nil
}

func appendShares(b []byte, shares []Share) ([]byte, error) {
	var all []storedShare
	for i, s := range shares {
		if i > 0 && len(shares) > maxUngroupedShares && s.isDuplicateOf(shares[i-1]) {
			all[len(all)-1].Also = append(all[len(all)-1].Also, s.Leaf)
			continue
		}
		body, err := s.Glyph.MarshalStored()
		if err != nil {
			return nil, err
		}
		all = append(all, storedShare{Leaf: s.Leaf, Gone: s.Gone, Scroll: s.Scroll, Glyph: body})
	}
	text, err := json.Marshal(all)
	if err != nil {
		return nil, fmt.Errorf("encode the shares of %s: %w", shares[0].Glyph.Key, err)
	}
	return append(b, text...), nil
}

// AsStored returns a shallow copy of g with only the fields that the journal stores.
func (g *Glyph) AsStored() *Glyph {
	return &Glyph{
		Kind: g.Kind, Key: g.Key, Version: g.Version, Attrs: g.Attrs, Secret: g.Secret, Protect: g.Protect, OnUndeclare: g.OnUndeclare, Adopt: g.Adopt,
		SecretParts: g.SecretParts, SecretEntries: g.SecretEntries, Masked: g.Masked, Withheld: g.Withheld, Shares: g.Shares, Uses: g.Uses,
		SecretPieces: g.SecretPieces,
	}
}

// UnmarshalStored turns the journal's bytes back into the glyph.
func UnmarshalStored(data []byte) (*Glyph, error) {
	var s storedGlyph
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.UseNumber()
	err := dec.Decode(&s)
	if err == nil && s.Exact != nil {
		s.Attrs, err = s.Exact.Attrs()
	}
	if err != nil {
		return nil, fmt.Errorf("decode glyph: %w", err)
	}
	var shares []Share
	for _, share := range s.Shares {
		g, err := UnmarshalStored(share.Glyph)
		if err != nil {
			return nil, err
		}
		shares = append(shares, Share{share.Leaf, g, share.Gone, share.Scroll})
		for _, leaf := range share.Also {
			shares = append(shares, Share{leaf, g.AsStored(), share.Gone, share.Scroll})
		}
	}
	return &Glyph{
		Kind: s.Kind, Key: s.Key, Version: s.Version, Attrs: s.Attrs, Secret: s.Secret, Protect: s.Protect, OnUndeclare: s.OnUndeclare, Adopt: s.Adopt,
		SecretParts: s.SecretParts, SecretEntries: s.SecretEntries, Masked: s.Masked, Withheld: s.Withheld, Shares: shares, Uses: s.Uses,
		SecretPieces: s.SecretPieces,
	}, nil
}

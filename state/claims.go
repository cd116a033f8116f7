package state

import (
	"encoding/json"
	"fmt"
)

// Claims maps the leaves of a lineage to the words of their claims arguments. It omits leaves without any.
type Claims map[string][]string

// SetClaims replaces the claims that a lineage holds.
func (tx *Tx) SetClaims(lineage string, claims Claims) error {
	if len(claims) > 0 {
		return claimsRow.Of(lineage).Store(tx, claims)
	}
	_, err := tx.c.exec("DELETE FROM meta WHERE name = ?", claimsRow.Of(lineage).name)
	return wrap(err, "journal the claims of %s", lineage)
}

func claimsOf(leaves []Declared) Claims {
	claims := Claims{}
	for _, d := range leaves {
		if len(d.Claims) > 0 {
			claims[d.Leaf] = d.Claims
		}
	}
	return claims
}

func (d *decoder) readClaims(snap *Snapshot) error {
	snap.Claims = map[string]Claims{}
	for lineage := range snap.Lineages {
		text, err := d.c.meta(claimsRow.Of(lineage).name)
		if err != nil {
			return err
		}
		if text == "" {
			continue
		}
		var claims Claims
		if err := json.Unmarshal([]byte(text), &claims); err != nil {
			return d.c.damagedError(fmt.Sprintf("the claims of %q cannot be decoded", lineage), err)
		}
		snap.Claims[lineage] = claims
	}
	return nil
}

package watch

import (
	"encoding/json"
	"io"
	"net/url"
	"slices"
)

// write encodes the configuration for the listener. It escapes all strings, because a path may have bytes that JSON
// cannot hold.
func (o order) write(w io.Writer) error {
	for _, text := range o.texts() {
		*text = url.PathEscape(*text)
	}
	return json.NewEncoder(w).Encode(o)
}

func readOrder(r io.Reader) (o order, err error) {
	if err := json.NewDecoder(r).Decode(&o); err != nil {
		return o, err
	}
	for _, text := range o.texts() {
		if *text, err = url.PathUnescape(*text); err != nil {
			return o, err
		}
	}
	return o, nil
}

// texts returns pointers to all strings in o. It clones the slices first, so that writing through the pointers affects only o.
func (o *order) texts() []*string {
	all := []*string{&o.Root, &o.Log, &o.Author}
	for _, list := range []*[]string{&o.Skip, &o.Except, &o.SkipFiles, &o.SkipSuffixes, &o.Staged, &o.Unmerged} {
		*list = slices.Clone(*list)
		for i := range *list {
			all = append(all, &(*list)[i])
		}
	}
	return all
}

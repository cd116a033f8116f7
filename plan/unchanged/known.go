package unchanged

import (
	"bytes"
	"slices"

	"golem/reconcilers/host"
)

// indexObservations returns a function that looks up a path's cached state in looks, or nil if looks is corrupt. The
// function decodes the state on each call, because a plan asks for each file only once.
func indexObservations(looks []byte) host.Known {
	at := map[string][]int{} // the offsets of each directory's entries, sorted by name
	r := &reader{buf: looks}
	for len(r.buf) > 0 {
		dir, part := string(r.readBytes()), reader{buf: r.readBytes()}
		end := len(looks) - len(r.buf)
		for len(part.buf) > 0 {
			at[dir] = append(at[dir], end-len(part.buf))
			part.readObservation()
		}
		if r.isCorrupt || part.isCorrupt {
			return nil
		}
	}
	read := func(from int) ([]byte, host.Look) { return (&reader{buf: looks[from:]}).readObservation() }
	return func(p string) (host.Look, bool) {
		dir, name := host.Split(p)
		names := at[dir]
		i, found := slices.BinarySearchFunc(names, name, func(from int, name string) int {
			is, _ := read(from)
			return bytes.Compare(is, []byte(name))
		})
		if !found {
			return host.Look{}, false
		}
		_, l := read(names[i])
		return l, true
	}
}

package container

import (
	"cmp"
	"context"
	"slices"

	"golem/reconcilers/host"
	"golem/reconcilers/host/links"
	"golem/reconcilers/port"
)

// Prepare checks that a container's ports, mount sources, networks and image will be available when golem applies the change.
func (containers) Prepare(ctx context.Context, w *port.World, t *port.Turn, c change) error {
	e, name := splitResource(w, c.Resource)
	makes := c.To.Make != c.From.Make
	starts := c.To.Running && (makes || !c.From.Running)
	if len(t.Set) > 0 && !w.Applying && starts {
		if err := e.checkPorts(ctx, name, c); err != nil {
			return err
		}
	}
	if err := e.recordHold(t, c); err != nil {
		return err
	}
	if len(t.Set) == 0 || !makes || c.To.Make == "" {
		return nil
	}
	if err := cmp.Or(e.require(ctx, t), e.checkVersion(ctx)); err != nil {
		return err
	}
	for _, m := range containerArgumentsOf(c.Glyph.Attrs).mounts {
		if m.source == "" {
			continue
		}
		there, err := willExist(w, m.source)
		if err != nil {
			return &port.AttrError{Attr: "mounts", Summary: "Source cannot be mounted", Err: err}
		}
		if !there {
			return refuse("mounts", "Mount source does not exist",
				"%s is to be mounted, and will not be there when the container is made. Declare it before, as a directory or a file", host.Quoted(m.source))
		}
	}
	for _, network := range networksOf(c.Glyph) {
		there, err := e.willHaveNetwork(ctx, network)
		if err != nil {
			return err
		}
		if !there {
			return refuse("networks", "No such network",
				"the network %s will not be there when the container is made. Declare it before", host.Quoted(network))
		}
	}
	return e.recordImage(ctx, t, c)
}

// willExist reports whether a path will exist after the changes that are planned so far.
func willExist(w *port.World, p string) (bool, error) {
	at, err := links.Rule{Host: w.Host, Paths: w}.Resolve(p, true) // only the engine follows the path
	if err != nil {
		return false, err
	}
	n, err := w.Look(at.Real)
	return n.Type != host.Absent, err
}

// willHaveNetwork reports whether a network will exist after the changes that are planned so far.
func (e engine) willHaveNetwork(ctx context.Context, name string) (bool, error) {
	if s, ok := NetworkReconciler.Foreseen(e.w, e.name+":"+name); ok {
		return s.There(), nil
	}
	n, err := e.network(ctx, name)
	return n != nil, err
}

// formerImage is the separator in "ARCHIVE, formerly ID", the journal's name for an image that an archive used to contain.
const formerImage = ", formerly "

// recordImage adds the container's image to the journal if golem will pull or load it, so that it can be removed later.
func (e engine) recordImage(ctx context.Context, t *port.Turn, c change) error {
	image := containerArgumentsOf(c.Glyph.Attrs).image
	resource := e.name + ":" + image
	_, file, archive := archiveOf(image)
	known := e.w.Ledger[host.RecordKey(imageSort, resource)]
	if known != nil && !archive {
		return nil
	}
	if isByID, err := e.needsID(ctx, image, c.To.Image); err != nil || (isByID && c.To.Tag.Name == "") {
		return err
	}
	id, err := e.loadedID(ctx, image)
	if err != nil || id != "" {
		return err
	}
	if !archive {
		port.SetLedgerEntry(t, e.w, imageSort, resource, &imageBody{})
		return nil
	}
	there, err := willExist(e.w, file)
	if err != nil {
		return err
	}
	if !there {
		return refuse("image", "Image archive does not exist", "the image's archive %s will not be there when the container is made", host.Quoted(file))
	}
	inside, err := e.readArchiveOf(image)
	if err != nil {
		return err
	}
	if reads, err := e.readsOCI(ctx); inside.ociOnly && err == nil && !reads {
		return refuse("image", "Archive cannot be loaded", "docker here reads archives of its own form only, and %s is an OCI one. "+
			"Save the image as docker-archive", host.Quoted(file))
	}
	body := imageBody{imageMarks: inside.imageMarks, Names: new(len(inside.names))}
	if body.Taken, err = e.willTake(ctx, inside.names); err != nil {
		return err
	}
	for _, n := range body.Taken {
		had := n.From[0]
		entry, of, err := e.madeEntry(ctx, had.ID)
		switch {
		case err != nil:
			return err
		case entry != nil && of.ID == "": // the journal knows this pulled image only by the tag that the archive takes, so save its id
			port.SetLedgerEntry(t, e.w, imageSort, entry.Resource, &imageBody{imageMarks: imageMarks{ID: had.ID}, Names: new(1)})
		case entry == nil && len(t.Changes) > 0 && !slices.Contains(c.Glyph.Secret, "image"):
			t.Changes[0].Reason += "; the old image " + n.Name + " is kept as " + had.Aside
		}
	}
	if known != nil {
		was, err := readBody(known)
		switch {
		case err != nil:
			return err
		case was.ID == inside.ID: // somebody removed the image after golem loaded it
			for _, n := range was.Taken {
				if !slices.ContainsFunc(body.Taken, func(now takenName) bool { return now.Name == n.Name }) {
					body.Taken = append(body.Taken, n)
				}
			}
		case was.ID != "": // the archive now contains a different image
			port.SetLedgerEntry(t, e.w, imageSort, resource+formerImage+shortID(was.ID), &was)
		}
	}
	port.SetLedgerEntry(t, e.w, imageSort, resource, &body)
	return nil
}

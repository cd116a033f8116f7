package repository

import (
	"context"
	"errors"
	"strings"

	"golem/reconcilers/kinds/apt"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/scrolls"
)

// A newArchive is an archive whose package lists apt does not have yet.
type newArchive struct {
	glyph  *scrolls.Glyph
	source aptget.NewSource
	there  bool // the host already has the source file, so the apply will not fetch the lists
}

const unreadable = "Archive cannot be read"

// preview makes apt fetch the lists of new archives for the plan. If one archive fails, it still fetches the others.
func preview(ctx context.Context, w *port.World, fresh []newArchive) ([]port.Mistake, error) {
	why, err := read(ctx, w, fresh)
	if err != nil || why == nil {
		return nil, err
	}
	if len(fresh) == 1 {
		return judge(w, fresh[0], why), nil
	}
	var mistakes []port.Mistake
	var readable []newArchive
	for _, a := range fresh {
		if why, err = read(ctx, w, []newArchive{a}); err != nil {
			return nil, err
		} else if why != nil {
			mistakes = append(mistakes, judge(w, a, why)...)
		} else {
			readable = append(readable, a)
		}
	}
	if len(mistakes) > 0 || len(readable) < 2 {
		return mistakes, nil
	}
	if why, err = read(ctx, w, readable); why != nil {
		mistakes = judge(w, readable[0], why)
	}
	return mistakes, err
}

// read makes apt fetch the package lists of several repositories in one call. The first result is a failure that apt
// reported; the second is any other error.
func read(ctx context.Context, w *port.World, fresh []newArchive) (why *aptget.Error, err error) {
	var sources []aptget.NewSource
	for _, a := range fresh {
		sources = append(sources, a.source)
	}
	if err = apt.Preview(ctx, w, sources); errors.As(err, &why) {
		return why, nil
	}
	return nil, err
}

// judge returns a diagnostic for an unreadable archive if the run cannot fix the cause, as with a wrong or expired key.
// Otherwise it only records the cause, because an earlier change in the same run may make the archive readable.
func judge(w *port.World, a newArchive, why *aptget.Error) []port.Mistake {
	mistake := func(attr, summary, detail string) []port.Mistake {
		return []port.Mistake{{Glyph: a.glyph, ForNow: true, Problem: scrolls.Problem{Attr: attr, Summary: summary, Detail: detail}}}
	}
	cause := explain(w, a.glyph, why)
	// apt also says "is not signed" if it could not fetch the signature, as after a 401.
	wrongKey := a.source.Key != "" && strings.Contains(why.Said, "is not signed") && !strings.Contains(why.Said, "Failed to fetch")
	switch expired, ok := errors.AsType[*keyError](cause); {
	case ok:
		return mistake("key", unreadable, port.Sentence(expired)+" "+port.Sentence(errors.New(expired.hint)))
	case wrongKey:
		return mistake("key", unreadable, port.Sentence(why)+" This key does not sign it. Get the current one from the archive's owner.")
	case a.there:
		return mistake("url", unreadable, port.Sentence(cause))
	}
	apt.NoteUnread(w, a.glyph.Key, cause)
	return nil
}

// unknownLists marks an archive's packages as unknown until the apply, because apt cannot read the archive yet.
func unknownLists(why error) *port.Unknown {
	u := &port.Unknown{Subject: "packages", Err: &port.UnavailableError{Err: &port.AttrError{Attr: "url", Summary: unreadable, Err: why}}}
	if twice, ok := errors.AsType[*conflictError](why); ok {
		u.From = twice.mendedBy
	}
	return u
}

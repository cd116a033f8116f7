package load

import (
	"context"
	"errors"

	"golem/scrolls"
)

// LoadForName loads the scroll for a command that undoes it; see ForName.
func (l *Loader) LoadForName(ctx context.Context) (*scrolls.Scroll, error) {
	if l.env.Job != nil {
		return l.env.Job.Scroll()
	}
	path, o, err := l.LocalScroll(ctx)
	if err != nil {
		return nil, err
	}
	return ForName(path, o)
}

// ForName loads a scroll for its name and policies. Its variables need no values, unless the name depends on one.
func ForName(path string, o scrolls.Options) (*scrolls.Scroll, error) {
	scroll, err := scrolls.Load(path, o)
	if !errors.As(err, new(*scrolls.Diagnostics)) {
		return scroll, err
	}
	o.AllowUnset = true
	if partial, partialErr := scrolls.Load(path, o); partialErr == nil && partial.Name != "" {
		return partial, nil
	}
	return nil, err
}

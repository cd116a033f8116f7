//go:build !linux

package database

import (
	"context"
	"errors"

	"golem/reconcilers/host"
)

// isolated fails: only Linux has namespaces.
func (*sandbox) isolated(context.Context, host.Command) (host.Output, error) {
	return host.Output{}, isolationError{errors.ErrUnsupported}
}

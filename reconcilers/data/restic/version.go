package restic

import (
	"context"
	"fmt"
)

// A version is a release of restic.
type version struct{ major, minor int }

func (v version) atLeast(major, minor int) bool {
	return v.major > major || (v.major == major && v.minor >= minor)
}

// version runs "restic version". An answer without a number gives 0.0, so golem passes only options that every restic has.
func (c *Client) version(ctx context.Context) (version, error) {
	out, err := c.Host.Query(ctx, listTimeout, "restic", "version")
	if err != nil {
		return version{}, err
	}
	return parseVersion(string(out.Stdout)), nil
}

func parseVersion(text string) (v version) {
	if _, err := fmt.Sscanf(text, "restic %d.%d", &v.major, &v.minor); err != nil {
		return version{}
	}
	return v
}

// IgnoresNegation reports whether restic passes over the patterns that begin with "!", as it does before 0.13.
func (c *Client) IgnoresNegation(ctx context.Context) (bool, error) {
	v, err := c.version(ctx)
	return !v.atLeast(0, 13), err
}

// ChangesLinkTargets reports whether restic replaces the bytes of a link's target that are not UTF-8, as it does before 0.17.
func (c *Client) ChangesLinkTargets(ctx context.Context) (bool, error) {
	v, err := c.version(ctx)
	return !v.atLeast(0, 17), err
}

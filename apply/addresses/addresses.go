// Package addresses checks that a new URL gives the bytes of its checksum (docs/design/files.md).
//
// The kinds find a download by its checksum alone, in the journal or on the host. So a new version's URL with the old version's
// checksum would install the old version.
package addresses

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/kit/fetch"
	"golem/reconcilers/port"
	"golem/scrolls"
	"golem/state"
)

// A Checker downloads each new URL once in a run, however often the run plans.
type Checker struct {
	// Refusal is the error of the last URL that did not give its bytes, or nil.
	Refusal error
	results map[address]error
}

// An address is a source with its checksum. url is "" for a file of the scroll.
type address struct{ url, sum string }

func addressOf(g *scrolls.Glyph) address {
	url, _ := g.Attrs["source"].(string)
	return address{url, fetch.Checksum(g.Attrs)}
}

// Check downloads the declared URLs whose checksum golem knows from another source. It returns a port.UnavailableError for the
// first that does not give those bytes.
func (c *Checker) Check(ctx context.Context, w *port.World, declared []*scrolls.Glyph, applied []state.Applied, past History) error {
	suspect, err := withNewAddress(declared, applied, past)
	if err != nil {
		return err
	}
	for _, g := range suspect {
		err := c.download(ctx, w, g)
		if err == nil {
			continue
		}
		down, isDownload := errors.AsType[*fetch.DownloadError](err)
		if !isDownload || ctx.Err() != nil {
			return err
		}
		hint := "source is new, and sha256 is not: write the new file's sha256, or correct the URL"
		if !down.HasAnswer {
			hint = "source is new, and sha256 is not, so golem must download it once: apply again when the server answers, or keep the old URL"
			delete(c.results, addressOf(g)) // a run that waits for the network asks again
		}
		c.Refusal = phrases.WithHint(fmt.Sprintf("%s: %v", g.Key, down), hint)
		return &port.UnavailableError{Keys: []scrolls.Key{g.Key}, Err: c.Refusal}
	}
	return nil
}

func (c *Checker) download(ctx context.Context, w *port.World, g *scrolls.Glyph) error {
	a := addressOf(g)
	err, isDone := c.results[a]
	if isDone {
		return err
	}
	if c.results == nil {
		c.results = map[address]error{}
	}
	c.results[a] = fetch.Download(ctx, w, g)
	return c.results[a]
}

// A History has the earlier revisions of a host's scrolls, and the contents that they used.
type History interface {
	host.Blobs
	Revisions(lineage string) ([]*state.Revision, error)
	Revision(lineage string, number int) (*state.Revision, error)
}

// withNewAddress returns the declared glyphs whose URL is not applied with its checksum, while another source has that checksum.
// The other source may be one that is no longer applied, if the journal still has its bytes.
func withNewAddress(declared []*scrolls.Glyph, applied []state.Applied, past History) (suspect []*scrolls.Glyph, _ error) {
	var remote []*scrolls.Glyph
	for _, g := range declared {
		if a := addressOf(g); a.url != "" && a.sum != "" {
			remote = append(remote, g)
		}
	}
	if len(remote) == 0 {
		return nil, nil
	}
	isApplied, urlsBySum := map[address]bool{}, map[string][]string{}
	for _, one := range applied {
		a := addressOf(one.Glyph)
		isApplied[a], urlsBySum[a.sum] = true, append(urlsBySum[a.sum], a.url)
	}
	for _, g := range remote {
		a := addressOf(g)
		urlsBySum[a.sum] = append(urlsBySum[a.sum], a.url)
	}
	readEarlier := sync.OnceValues(func() (map[string][]string, error) { return earlierURLs(past) })
	for _, g := range remote {
		a := addressOf(g)
		switch {
		case isApplied[a]:
		case slices.ContainsFunc(urlsBySum[a.sum], func(url string) bool { return url != a.url }):
			suspect = append(suspect, g)
		case hasBytes(past, a.sum):
			earlier, err := readEarlier()
			if err != nil {
				return nil, err
			}
			if urls := earlier[a.sum]; len(urls) > 0 && !slices.Contains(urls, a.url) {
				suspect = append(suspect, g)
			}
		}
	}
	return suspect, nil
}

func hasBytes(past History, sum string) bool {
	kept, _, err := past.OpenBlob(sum)
	return err == nil && kept.Close() == nil
}

// earlierURLs returns, by checksum, the sources of all revisions.
func earlierURLs(past History) (map[string][]string, error) {
	revisions, err := past.Revisions("")
	if err != nil {
		return nil, err
	}
	urlsBySum := map[string][]string{}
	for _, listed := range revisions {
		revision, err := past.Revision(listed.Lineage, listed.Number)
		if err != nil {
			return nil, err
		}
		for _, leaf := range revision.Declared {
			for _, g := range leaf.Glyphs {
				if a := addressOf(g); a.sum != "" && !slices.Contains(urlsBySum[a.sum], a.url) {
					urlsBySum[a.sum] = append(urlsBySum[a.sum], a.url)
				}
			}
		}
	}
	return urlsBySum, nil
}

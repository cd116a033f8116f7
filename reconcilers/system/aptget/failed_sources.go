package aptget

import (
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/port"
)

// releaseChange matches the error for an archive that has got another origin, label or codename. It has no "Err:" line.
var releaseChange = pattern.Of(`(?m)^E: Repository '(\S+ \S*) .*' (changed its '\w+' value.*)`)

const acceptChange = "If the archive's owner has announced that, accept it: apt-get update --allow-releaseinfo-change"

// A SourcesError is an update that failed only for some sources. apt has updated the lists of the others.
type SourcesError struct {
	Sources []port.FailedSource
	Err     error
}

func (e *SourcesError) Error() string { return e.Err.Error() }

func (e *SourcesError) Unwrap() error { return e.Err }

// readFailedSources parses the output of apt-get update. A failure is a line like "Err:2 ADDRESS SUITE InRelease",
// followed by its cause. apt also prints such lines for optional files, so only addresses that appear in stderr count.
func readFailedSources(stdout, stderr string) (all []port.FailedSource) {
	for _, change := range releaseChange().FindAllStringSubmatch(stderr, -1) {
		if !IsFailed(all, change[1]) {
			all = append(all, port.FailedSource{Source: change[1], Cause: "it " + change[2] + ". " + acceptChange})
		}
	}
	lines := append(strings.Split(stdout, "\n"), "")
	for i, line := range lines {
		words := strings.Split(line, " ") // the suite of a flat archive may be empty
		if !strings.HasPrefix(line, "Err:") || len(words) < 4 {
			continue
		}
		address, source := words[1], words[1]+" "+words[2]
		isError := strings.Contains(stderr, address+"/") || strings.Contains(stderr, address+" ")
		if isError && !IsFailed(all, source) {
			all = append(all, port.FailedSource{Source: source, Cause: strings.TrimSuffix(strings.TrimSpace(lines[i+1]), ".")})
		}
	}
	return all
}

// IsFailed reports whether an entry of Offer.Sources belongs to a failed source.
func IsFailed(failed []port.FailedSource, file string) bool {
	return slices.ContainsFunc(failed, func(s port.FailedSource) bool {
		return strings.HasPrefix(file+" ", s.Source+" ") || strings.HasPrefix(file, s.Source+"/")
	})
}

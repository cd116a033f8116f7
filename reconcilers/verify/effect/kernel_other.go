//go:build !linux

package effect

import "time"

// golem changes only Linux hosts. These declarations let it compile elsewhere, for --on.

type openDetector struct{}

func detectOpens([]string) *openDetector { return nil }

func (*openDetector) sawNone() bool { return false }

func (*openDetector) close() {}

func isCreatedAfter(string, time.Time) bool { return false }

// Package phrases words lists, counts and sizes for messages, and gives errors their hints.
package phrases

import (
	"fmt"
	"strconv"
	"strings"

	"golem/internal/pattern"
)

// AndList joins words as "a, b and c".
func AndList(words []string) string {
	if len(words) < 2 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:len(words)-1], ", ") + " and " + words[len(words)-1]
}

// Counted formats a number with its noun: "1 key", "3 keys".
func Counted(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// BytesText formats a size: 38 bytes, 1.2 kB, 300 MB.
func BytesText(n int64) string {
	if n < 0 {
		return "a size that is not known yet"
	}
	if n == 1 {
		return "1 byte"
	}
	if n < 1000 {
		return fmt.Sprintf("%d bytes", n)
	}
	value, unit := float64(n), -1
	for value >= 999.95 && unit < 5 {
		value /= 1000
		unit++
	}
	text := strings.TrimSuffix(strconv.FormatFloat(value, 'f', 1, 64), ".0")
	return text + " " + []string{"kB", "MB", "GB", "TB", "PB", "EB"}[unit]
}

// Sizes formats a change of size: 38 → 41 bytes.
func Sizes(from, to int64) string {
	if from < 1000 && to < 1000 {
		if from == to {
			return "new content, still " + BytesText(to)
		}
		return fmt.Sprintf("%d → %s", from, BytesText(to))
	}
	return BytesText(from) + " → " + BytesText(to)
}

var sizesPattern = pattern.Of(`(^|[,;] )(new content, still \d+ bytes?|[\d.]+( bytes?| [kMGTPE]B)? → [\d.]+ (bytes?|[kMGTPE]B))`)

// WithoutSizes removes the result of Sizes from a list of reasons.
func WithoutSizes(reasons string) string {
	return strings.TrimLeft(sizesPattern().ReplaceAllLiteralString(reasons, ""), ",; ")
}

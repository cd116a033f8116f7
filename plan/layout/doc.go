// Package layout lays out text for a terminal: it escapes, wraps, aligns and colours. It knows nothing of plans.
package layout

//go:build !linux

package configtest

func kernelLacksOption(_, _ string) bool { return false }

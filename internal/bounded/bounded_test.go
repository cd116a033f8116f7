package bounded

import (
	"bufio"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTheLimitItselfIsReadAndOneMoreByteIsRefused(t *testing.T) {
	const limit = 1 << 20
	for name, read := range map[string]func(text string) (string, error){
		"ReadAll": func(text string) (string, error) {
			data, err := ReadAll(strings.NewReader(text), limit)
			return string(data), err
		},
		"ReadFile": func(text string) (string, error) {
			file := filepath.Join(t.TempDir(), "a")
			writeErr := os.WriteFile(file, []byte(text), 0o600)
			data, err := ReadFile(file, limit)
			return string(data), errors.Join(writeErr, err)
		},
		"ReadLine": func(text string) (string, error) {
			return ReadLine(bufio.NewReader(io.MultiReader(strings.NewReader(text), strings.NewReader("next\n"))), limit)
		},
	} {
		text := strings.Repeat("x", limit-1) + "\n"
		if got, err := read(text); got != text || err != nil {
			t.Errorf("%s: %d bytes, %v", name, len(got), err)
		}
		if _, err := read("x" + text); !errors.Is(err, TooLargeError(limit)) {
			t.Errorf("%s: %v, want a refusal", name, err)
		}
	}
}

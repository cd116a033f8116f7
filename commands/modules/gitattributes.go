package modules

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// attributesFile keeps git from converting a copy's line endings, which would break its scripts. It is no part of the
// module, so that it never makes a copy old, and golem never overwrites it.
const attributesFile = ".gitattributes"

const attributesText = "# This module's scripts and templates go to Linux hosts, so every checkout needs LF line endings.\n* text=auto eol=lf\n"

// MissingAttributes returns the .gitattributes for the copy in dir, or nothing if the copy has one.
func MissingAttributes(dir string) []File {
	if _, err := os.Lstat(filepath.Join(dir, attributesFile)); !errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return []File{{attributesFile, attributesText}}
}

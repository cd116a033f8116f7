package rpm

import (
	"context"
	"errors"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"

	"golem/reconcilers/host"
)

// Providers returns the names of the installed packages for each capability, like "webserver".
func Providers(ctx context.Context, h *host.Host) (map[string][]string, error) {
	text, err := query(ctx, h, `[%{=NAME}\t%{PROVIDENAME}\n]`, []string{Database(h)}, nil)
	if err != nil {
		return nil, err
	}
	all := map[string][]string{}
	return all, eachRecord(text, 2, func(fields []string) error {
		all[fields[1]] = append(all[fields[1]], fields[0])
		return nil
	})
}

// A Content is a regular file or a link that rpm deletes or replaces together with its package. It may be a %ghost.
type Content struct {
	File
	IsGhost bool
	// Size and Mtime, in seconds, are as shipped.
	Size, Mtime int64
}

// Contents returns the regular files and links of the named packages.
func Contents(ctx context.Context, h *host.Host, names ...string) ([]Content, error) {
	const format = `[` + packageFormat + `\t%{FILESTATES}\t%{FILEFLAGS}\t%{FILEMODES}\t%{LONGFILESIZES}\t%{FILEMTIMES}\t%{FILEDIGESTS}\t%{FILENAMES}\n]`
	text, err := query(ctx, h, format, []string{Database(h)}, names)
	if err != nil {
		return nil, err
	}
	var all []Content
	err = eachRecord(text, packageFields+7, func(fields []string) error {
		p, file := packageOf(fields), fields[packageFields:]
		var failure error
		number := func(at int) int64 {
			n, err := strconv.ParseInt(file[at], 10, 64)
			failure = errors.Join(failure, err)
			return n
		}
		flags, fileType := number(1), number(2)&unix.S_IFMT
		isWritten := file[0] == unpacked && (fileType == unix.S_IFREG || fileType == unix.S_IFLNK)
		if isWritten && slices.Contains(names, p.Name) {
			f := File{Path: file[6], Package: p, Digest: file[5], IsConfig: flags&configFlag != 0, IsNoReplace: flags&noReplaceFlag != 0}
			all = append(all, Content{File: f, IsGhost: flags&ghostFlag != 0, Size: number(3), Mtime: number(4)})
		}
		return failure
	})
	return all, err
}

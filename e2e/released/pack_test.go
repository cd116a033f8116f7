package released

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

const xattrRecord = "SCHILY.xattr." // as GNU tar and others name it

// pack writes all that is in a directory to an archive, with all that a fingerprint tells
// but inode flags.
func pack(dir, archive string) error {
	out, err := os.Create(archive)
	if err != nil {
		return err
	}
	defer out.Close()
	z, err := gzip.NewWriterLevel(out, gzip.BestCompression)
	if err != nil {
		return err
	}
	w := tar.NewWriter(z)
	names := map[uint64]string{}
	err = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || path == dir {
			return err
		}
		return packOne(w, dir, path, entry, names)
	})
	return errors.Join(err, w.Close(), z.Close(), out.Close())
}

func packOne(w *tar.Writer, dir, path string, entry fs.DirEntry, names map[uint64]string) error {
	info, err := entry.Info()
	if err != nil {
		return err
	}
	var st unix.Stat_t
	if err := unix.Lstat(path, &st); err != nil {
		return err
	}
	target := ""
	if info.Mode()&fs.ModeSymlink != 0 {
		if target, err = os.Readlink(path); err != nil {
			return err
		}
	}
	made, err := tar.FileInfoHeader(info, target)
	if err != nil {
		return err
	}
	name, err := filepath.Rel(dir, path)
	if err != nil {
		return err
	}
	h := &tar.Header{
		Typeflag: made.Typeflag, Name: name, Linkname: made.Linkname, Size: made.Size, Mode: made.Mode,
		Uid: int(st.Uid), Gid: int(st.Gid), ModTime: info.ModTime(), Format: tar.FormatPAX, PAXRecords: map[string]string{},
	}
	for _, attr := range xattrNames(path) {
		value := make([]byte, 64<<10)
		n, err := unix.Lgetxattr(path, attr, value)
		if err != nil {
			return err
		}
		h.PAXRecords[xattrRecord+attr] = string(value[:n])
	}
	if first := names[st.Ino]; first != "" && h.Typeflag == tar.TypeReg {
		h.Typeflag, h.Linkname, h.Size = tar.TypeLink, first, 0
	}
	names[st.Ino] = name
	if err := w.WriteHeader(h); err != nil || h.Typeflag != tar.TypeReg {
		return err
	}
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = io.Copy(w, f)
	return err
}

func xattrNames(path string) []string {
	buf := make([]byte, 64<<10)
	n, err := unix.Llistxattr(path, buf)
	if err != nil || n == 0 {
		return nil
	}
	return strings.Split(strings.TrimSuffix(string(buf[:n]), "\x00"), "\x00")
}

// unpack unpacks what pack packed.
func unpack(archive, dir string) error {
	in, err := os.Open(archive)
	if err != nil {
		return err
	}
	defer in.Close()
	z, err := gzip.NewReader(in)
	if err != nil {
		return err
	}
	var directories []*tar.Header // their times, and what they hand down, once all is in them
	for r := tar.NewReader(z); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		path := filepath.Join(dir, h.Name)
		switch h.Typeflag {
		case tar.TypeDir:
			directories = append(directories, h)
			err = os.MkdirAll(path, 0o700)
		case tar.TypeLink:
			err = os.Link(filepath.Join(dir, h.Linkname), path)
		case tar.TypeSymlink:
			err = errors.Join(os.Symlink(h.Linkname, path), dress(path, h))
		default:
			err = errors.Join(unpackFile(path, r), dress(path, h))
		}
		if err != nil {
			return err
		}
	}
	for _, h := range slices.Backward(directories) {
		if err := dress(filepath.Join(dir, h.Name), h); err != nil {
			return err
		}
	}
	return nil
}

func unpackFile(path string, r io.Reader) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, r)
	return errors.Join(err, f.Close())
}

// dress gives a path the owner, mode, extended attributes and time that it had.
func dress(path string, h *tar.Header) error {
	if err := os.Lchown(path, h.Uid, h.Gid); err != nil {
		return err
	}
	if h.Typeflag != tar.TypeSymlink {
		if err := unix.Chmod(path, uint32(h.Mode)); err != nil {
			return &fs.PathError{Op: "chmod", Path: path, Err: err}
		}
	}
	for record, value := range h.PAXRecords {
		if name, ok := strings.CutPrefix(record, xattrRecord); ok {
			if err := unix.Lsetxattr(path, name, []byte(value), 0); err != nil {
				return &fs.PathError{Op: "set " + name + " of", Path: path, Err: err}
			}
		}
	}
	at, err := unix.TimeToTimespec(h.ModTime)
	if err != nil {
		return err
	}
	return unix.UtimesNanoAt(unix.AT_FDCWD, path, []unix.Timespec{at, at}, unix.AT_SYMLINK_NOFOLLOW)
}

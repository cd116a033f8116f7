package mountinfo

import (
	"slices"
	"testing"
)

func TestFstabEntriesAreUnescapedAndKeepTheirLines(t *testing.T) {
	const data, short = ` //nas/my\040share	/my\040data cifs ro 0 0`, "tmpfs /tmp"
	got := ParseFstab(" # a b c\n\nalone\n" + data + "\r\n" + short)
	want := []FstabEntry{{"//nas/my share", "/my data", "cifs", "ro", data}, {"tmpfs", "/tmp", "", "", short}}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

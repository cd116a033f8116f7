package power

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/steady"
)

// A disk is an ext4 file system on a loop device. Its image has only what the file system sent to the device, so a copy of the
// image is the disk after a power cut.
type disk struct {
	t      testing.TB
	image  *os.File
	device string
	at     string   // where it is mounted, until hide
	root   *os.File // keeps it alive after that
}

const diskSize = 256 << 20

// needDisks skips a test that cannot have loop devices; with CI=true it fails.
func needDisks(t testing.TB) {
	t.Helper()
	machine.Need(t)
	if err := unix.Access("/dev/loop-control", unix.W_OK); err != nil {
		steady.Missing(t, "no loop devices: %v", err)
	}
}

// openPath returns a path of an open file that child processes can use, too.
func openPath(f *os.File) string { return fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), f.Fd()) }

// emptyImage returns a sparse file in memory.
func emptyImage(t testing.TB) *os.File {
	t.Helper()
	fd, err := unix.MemfdCreate("disk", unix.MFD_CLOEXEC)
	harness.NoError(t, err)
	image := os.NewFile(uintptr(fd), "disk")
	t.Cleanup(func() { image.Close() })
	harness.NoError(t, image.Truncate(diskSize))
	return image
}

func formattedImage(t testing.TB) *os.File {
	t.Helper()
	image := emptyImage(t)
	harness.NoError(t, harness.Quiet(exec.Command("/sbin/mkfs.ext4", "-q", "-b", "4096", "-I", "256", "-N", "8192", "-J", "size=4", openPath(image))))
	return image
}

// mountDisk mounts an image. No timer commits its changes while a test runs.
func mountDisk(t testing.TB, image *os.File) *disk {
	t.Helper()
	d := &disk{t: t, image: image, at: t.TempDir()}
	control, err := os.Open("/dev/loop-control")
	harness.NoError(t, err)
	defer control.Close()
	for d.device == "" {
		n, err := unix.IoctlRetInt(int(control.Fd()), unix.LOOP_CTL_GET_FREE)
		harness.NoError(t, err)
		if err := d.mountAs(fmt.Sprint("loop", n)); !errors.Is(err, unix.EBUSY) { // another test was faster
			harness.NoError(t, err)
		}
	}
	t.Cleanup(d.close)
	d.root, err = os.Open(d.at)
	harness.NoError(t, err)
	return d
}

func (d *disk) mountAs(device string) error {
	loop, err := os.OpenFile("/dev/"+device, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer loop.Close()
	config := unix.LoopConfig{Fd: uint32(d.image.Fd()), Info: unix.LoopInfo64{Flags: unix.LO_FLAGS_AUTOCLEAR}}
	if err := unix.IoctlLoopConfigure(int(loop.Fd()), &config); err != nil {
		return err
	}
	if err := unix.Mount(loop.Name(), d.at, "ext4", unix.MS_NOATIME, "commit=3600,noinit_itable,noauto_da_alloc"); err != nil {
		return err
	}
	d.device = device
	return nil
}

// hide takes the disk out of the tests' mount table, so that no other test's golem syncs it.
func (d *disk) hide() {
	if d.at != "" {
		harness.NoError(d.t, unix.Unmount(d.at, unix.MNT_DETACH))
		d.at = ""
	}
}

func (d *disk) close() {
	d.hide()
	d.root.Close()
	d.image.Close()
}

func (d *disk) path(name string) string { return openPath(d.root) + "/" + name }

// sectorsWritten returns the write counters of disks, once no request is in flight.
func sectorsWritten(disks []*disk) string {
	const written, inFlight = 6, 8 // Documentation/block/stat.rst
	counts := ""
	for _, d := range disks {
		for ; ; time.Sleep(time.Millisecond) {
			text, err := os.ReadFile("/sys/block/" + d.device + "/stat")
			harness.NoError(d.t, err)
			if fields := strings.Fields(string(text)); fields[inFlight] == "0" {
				counts += " " + fields[written]
				break
			}
		}
	}
	return counts
}

// cutImages returns the images of disks as a power cut would leave them now. The disks themselves go on.
func cutImages(t testing.TB, disks []*disk) []*os.File {
	t.Helper()
	for {
		before := sectorsWritten(disks)
		var images []*os.File
		for _, d := range disks {
			image := emptyImage(t)
			harness.NoError(t, copySparse(image, d.image))
			images = append(images, image)
		}
		if sectorsWritten(disks) == before {
			return images
		}
	}
}

func copySparse(to, from *os.File) error {
	for end := int64(0); ; {
		start, err := from.Seek(end, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) {
			return nil
		}
		if err == nil {
			end, err = from.Seek(start, unix.SEEK_HOLE)
		}
		if err == nil {
			_, err = io.Copy(io.NewOffsetWriter(to, start), io.NewSectionReader(from, start, end-start))
		}
		if err != nil {
			return err
		}
	}
}

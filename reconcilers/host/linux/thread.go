package linux

import (
	"os"
	"runtime"
)

// OnOwnThread calls a function on a thread that ends afterwards, so that the function may change the thread's namespaces.
// It avoids the main thread, which cannot end, and which /proc/self describes.
func OnOwnThread(run func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread()
		if Gettid() != os.Getpid() {
			run()
			return
		}
		defer runtime.UnlockOSThread()
		OnOwnThread(run)
	}()
	<-done
}

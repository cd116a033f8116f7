package fleet

import (
	"testing"
	"testing/synctest"
)

func TestAHostThatHasNotStartedSSHKeepsItsPlaceForSudosPassword(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second := &Host{Sudo: true}, &Host{Sudo: true}
		f := &Fleet{Hosts: []*Host{first, second}, Parallel: 2, progress: &progressView{}}
		f.dialer = newDialer(f)
		overtook := make(chan struct{}, 1)
		f.forEachHost(t.Context(), []*hostRun{{Host: first}, {Host: second}}, nil, func(p *hostRun) {
			if p.Host == second {
				f.dialer.awaitEarlierLogins(second, &conn{})
				overtook <- struct{}{}
				return
			}
			synctest.Wait()
			if len(overtook) > 0 {
				t.Error("the second host tries the password before the first one has logged in")
			}
		})
	})
}

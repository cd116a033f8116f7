// Package steady tells a test which job runs it, and which of its cases it tries in that job.
//
//	make test           the tests that need only Go, with a few cases each, the same at every run
//	make test-hosts     the tests that make test skips: Slow, Missing, NeedPrograms
//	make soak           one shard of every kill and cut: Some, Outer, First, Steps, InShard
//	make search         the laws, with a new seed in each round: Cases, Tries, Rand
//	make release-test   tests that need an idle machine, the net or much time, in parts: Qemu, Packages and others
//
// Each job but the first two runs only the tests that use its names, directly or through helpers. The soak and the search
// have no tests of their own: they try more cases of the first two jobs' tests.
//
// Only tests import it. The import alone gives rapid its fixed seed.
//
// make test lists the tests that passed without any skip in bin/passed-tests, and make test-hosts runs all others. It runs the
// listed ones, too, if a source file or the user has changed since, or with PKG or RUN. Neither job needs git's history. The
// other jobs imply GOLEM_HOSTS=1, and so does GOLEM_SUITE. With hosts, GOLEM_ANSIBLE=1 adds the manual's snippet for Ansible,
// and GOLEM_INSTALLERS=1 every installer script.
//
// make soak GOLEM_SHARD=3/8 takes every eighth case, and the eight shards together have all. This tries every case of one test:
//
//	GOLEM_SOAK=1 go test -timeout 12h PACKAGE -run NAME
//
// If a law fails in a search, rapid shrinks the case and saves it in the package's testdata/rapid. Commit the case with the fix;
// the law then replays it at every run. A saved case changes with its law's draws, so write a test for the fault, too. rapid
// cannot read a very long line, so the search deletes the file's # lines, and a job fails if rapid ignores a file. The laws on
// booted hosts save no case; the GOLEM_SEED that the search prints repeats their round.
package steady

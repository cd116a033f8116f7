// Package steady tells a test which job runs it, and which of its cases it tries in that job.
//
//	make test           the tests that need only Go, with a few cases each, the same at every run
//	make test-hosts     the tests that make test skips: Slow, Missing, NeedPrograms
//	make soak           one shard of every kill and cut: Some, Outer, First, Steps, InShard
//	make search         the laws, with a new seed in each round: Cases, Tries, Rand
//	make release-test   tests that need an idle machine, the net or much time, in parts: Qemu, Packages and others
//
// Each job but the first two runs only the tests that use its names, directly or through helpers.
//
// Only tests import it. The import alone gives rapid its fixed seed.
package steady

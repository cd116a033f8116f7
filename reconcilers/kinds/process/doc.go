// Package process implements the kind process: a systemd service that golem creates, with an optional timer and a
// bundle of files. They are created, changed and removed together.
//
// The package builds on reconcilers/kit/single:
//
//   - kind.go declares and validates the arguments, and args.go reads them.
//   - files.go and sections.go generate the files.
//   - process.go and turn.go read the current state and plan the change. text.go describes it.
//   - enact.go applies and undoes the change. batch.go applies adjacent processes with one daemon-reload.
//
// A process never takes over foreign units or files, so undoing it means removing it. Units stop before their files
// change, and start afterwards.
//
// The main tests are conformance_test.go and the property tests in service/enginetest/law_test.go.
package process

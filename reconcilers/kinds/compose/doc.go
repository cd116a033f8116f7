// Package compose implements the kind "compose": a docker compose project, with its files, containers and images.
//
// golem asks the host's compose for the meaning of the files, and decides by itself which services change. It then names
// exactly those services to compose, so the plan is true with every version of compose (docs/design/containers.md).
//
// # Planning
//
//   - kind.go declares the arguments, and state.go the types that the journal stores.
//   - reconciler.go implements port.Reconciler. turn.go plans a declared project, and removal.go a removed one.
//   - docker.go lists the containers. A discovery (found.go) finds the definitions with which they were created.
//   - source.go, layout.go and env.go compute the project's files, and a filePlanner (files.go) compares them with the host.
//   - A view (view.go) shows the files after the planned changes. loaded.go lists those that compose loads.
//   - The inputs (inputs.go) are the files of others that the project reads. undeclared.go tracks those of no glyph, copies.go
//     brings them back in a rollback or a rebuild, and writers.go finds those that another user controls.
//   - stage.go shows the future files to compose, which program.go runs. model.go parses the answer.
//   - A comparison (compare.go) chooses each service's action, services.go adds the actions that follow from it, and an
//     imageChooser (images.go) chooses the images.
//   - guards.go, ports.go and postgres.go refuse harmful changes, and moved.go follows a renamed service.
//   - describe.go and a fileListing (listing.go) write the plan's text.
//   - adopt.go writes the glyph for a running project.
//
// # Applying
//
//   - enact.go applies a change, and undo.go and resolved.go undo one. Both change containers through an operator
//     (operator.go), whose waiter (await.go) watches the services come up. jobs.go tells a job from a server that has quit.
//     addresses.go restarts the services that depend on one with a new address.
//   - forward.go and forward_files.go apply a change again if its earlier image does not come up in the undo.
//   - trigger.go handles files that change later in the run.
//   - boot.go starts services with the host, backup.go names their data, and health.go checks them for `golem status`.
//   - backup_stop.go tells the plan that backups stop a database.
//   - checkpoint.go decides when to copy the data, which a dataFinder (data.go) locates, also in anonymous volumes
//     (anonymous.go). find_data.go finds the databases if the glyph names no data.
//   - hold.go keeps containers stopped while that data moves. traits.go claims the project's files.
//   - released.go takes over from the module of golem 1.2.
//
// # Invariants
//
//   - No volume is ever deleted.
//   - Pulls and builds end before any container stops.
//   - A run restarts, recreates or removes only the services that its plan named.
//
// The tests with a real dockerd are in e2e/compose.
package compose

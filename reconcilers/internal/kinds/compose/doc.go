// Package compose implements the kind "compose": a docker compose project, with its files, containers and images.
//
// golem asks the host's compose for the meaning of the files, and decides by itself which services change. It then names
// exactly those services to compose, so the plan is true with every version of compose (ADR 0130).
//
// # Planning
//
//   - kind.go declares the arguments, and state.go the types that the journal stores.
//   - reconciler.go implements port.Reconciler. turn.go plans a declared project, and removal.go a removed one.
//   - docker.go lists the containers. found.go describes containers that golem did not create.
//   - source.go, layout.go and env.go compute the project's files, and files.go compares them with the host.
//   - loaded.go lists the files that compose loads. undeclared.go and writers.go find those that another user controls.
//   - stage.go shows the future files to compose, which program.go runs. model.go parses the answer.
//   - services.go chooses each service's action, images.go its image, and inputs.go finds other glyphs' changes.
//   - guards.go and ports.go refuse harmful changes. describe.go and listing.go write the plan's text.
//   - adopt.go writes the glyph for a running project.
//
// # Applying
//
//   - enact.go applies a change, and undo.go and resolved.go undo one. Both change containers through operator.go and await.go.
//   - trigger.go handles files that change later in the run.
//   - boot.go starts services with the host, backup.go names their data, and health.go checks them for `golem status`.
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

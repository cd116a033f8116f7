// Package container implements the kinds "container" and "network" for podman and docker. It also removes the images
// that golem pulled, once no container needs them.
//
// # Files
//
// Containers, networks and images each implement single.Resource. A container passes through these files in order:
//
//   - kind.go declares and validates the arguments.
//   - state.go reads the container's state. engine.go, inspect.go, list.go and version.go query podman or docker.
//   - want.go plans a declared container, with the comparisons in compare.go. undeclare.go plans a container that was
//     removed from the scroll. exposed.go keeps podman from storing secrets in a world-readable file.
//   - volumes.go hands anonymous volumes to a new container, and removes the empty ones.
//   - choose_image.go selects the image for a rollback or for "apply --pull".
//   - prepare.go checks that a new container's mounts, networks and image will exist. ports.go finds port conflicts.
//   - enact.go applies the change, create.go creates a container, and rollback.go undoes a step.
//   - half_made.go, half_removed.go and stopping.go clean up after a podman that was killed.
//
// network.go declares the kind "network", networks.go and subnets.go plan it, and network_enact.go applies it.
// endpoints.go finds the containers on a network. images.go pulls and removes images, and archive.go reads image
// archives. names.go preserves the images whose tags an archive would overwrite. hold.go holds replaced images for a
// rollback, and sweep.go plans the cleanup of images. health.go detects crash loops for "golem status".
// uninstall.go handles a run that removes the engine itself.
//
// # Invariants
//
//   - An engine cannot reconfigure a container or a network, so golem replaces it. The old container is removed only
//     after the new one runs.
//   - golem identifies its own containers and networks by a random label value, the mark, and all others by their ids.
//     It never removes a container or network that somebody else created.
//   - If golem replaces a container that it did not create, it renames this original to NAME.found ("sets it aside"),
//     and the undo restores the name. The same holds for an image whose tag an archive overwrites.
//   - Named volumes, anonymous volumes with data, and directories of the host are never removed.
//   - Sensitive variables never appear on a command line.
//   - containerState, networkState and imageState are stored in journals, so their JSON must not change.
//
// # Tests
//
// enginetest/law_test.go applies, undoes and interrupts random containers on fake engines. e2e/containers tests the real engines.
package container

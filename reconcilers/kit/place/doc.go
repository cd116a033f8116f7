// Package place plans the parent directories and metadata of a path, for all kinds that create paths.
//
// parents.go finds the missing parent directories, and checks permissions and free space. metadata.go computes an
// object's owner and mode. provenance.go finds the paths that came from packages or users that golem itself added.
package place

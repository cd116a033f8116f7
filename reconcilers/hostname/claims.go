package hostname

import "golem/reconcilers/internal/claims"

// The kind writes its file whole. Backups and checkpoints therefore take that file for no data.
func init() { claims.Register(Kind.Name, claims.Rule{Writes: Kind.Writes}) }

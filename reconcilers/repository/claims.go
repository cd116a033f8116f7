package repository

import "golem/reconcilers/internal/claims"

func init() { claims.Register(Kind.Name, claims.Rule{Writes: Kind.Writes}) }

// Package admin edits the journal for the commands that change no resource: [Adopt], [Forget], [Move], [Rename] and [Prune].
package admin

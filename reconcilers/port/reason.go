package port

// A change's Reason is a sentence for people: its cause, and then its notes. No code cuts or searches that sentence,
// because it holds names from the host, which may hold anything. Code that needs a part of it reads a field.

// AddNote adds a note to the end of the reason.
func (c *Change) AddNote(note string) {
	c.keepCause()
	c.Notes, c.Reason = append(c.Notes, note), JoinReasons(c.Reason, note)
}

// SetCause replaces the cause in a reason that consists of Cause and Notes.
func (c *Change) SetCause(cause string) {
	c.Cause, c.Reason = cause, JoinReasons(append([]string{cause}, c.Notes...)...)
}

// keepCause takes the reason so far for the cause, unless the kind has named one.
func (c *Change) keepCause() {
	if c.Cause == "" && len(c.Notes) == 0 {
		c.Cause = c.Reason
	}
}

// JoinReasons joins the parts of a reason that are not empty.
func JoinReasons(parts ...string) string {
	text := ""
	for _, part := range parts {
		if text != "" && part != "" {
			text += "; "
		}
		text += part
	}
	return text
}

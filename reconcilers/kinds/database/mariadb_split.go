package database

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"os"

	"golem/internal/pattern"
)

// A mariaOutline is the output of mariadb-dump without the tables.
type mariaOutline struct {
	objects   bytes.Buffer // SQL that creates the views, triggers, routines and events
	sequences []string     // the qualified names in the defaults of columns
	hasTables bool
	size      int64
}

var (
	headsTable   = pattern.Of("^-- (Table|Sequence) structure for ")
	headsObjects = pattern.Of(`^-- (Temporary \w+ structure|Final view structure|Dumping events|Dumping routines) for `)
	usesSequence = pattern.Of("^  `.* DEFAULT .*\\bnextval\\((" + mariaName + `\.` + mariaName + `)\)`)
	// choosesDatabase matches the statements of mariadb-dump --databases, which would bypass the scratch database.
	choosesDatabase = pattern.Of("(?i)^(/\\*![0-9]+ )?(USE `|USE [^ ]+;|(CREATE|DROP) DATABASE )")
	altersDatabase  = pattern.Of("^ALTER DATABASE " + mariaName)
)

var errIncompleteDump = errors.New("it is not a whole dump of mariadb-dump")

// withMariaDump calls use with the SQL in a file, which may be compressed with gzip.
func withMariaDump(file string, use func(io.Reader) error) error {
	return withFile(file, func(f *os.File) error {
		in := bufio.NewReader(f)
		if start, _ := in.Peek(2); string(start) != "\x1f\x8b" { // use gets the error, too
			return use(in)
		}
		plain, err := gzip.NewReader(in)
		if err == nil {
			err = use(plain)
		}
		if errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, gzip.ErrChecksum) {
			return errIncompleteDump
		}
		return err
	})
}

func splitMariaFile(file string, tables io.Writer) (outline *mariaOutline, err error) {
	err = withMariaDump(file, func(dump io.Reader) error {
		outline, err = splitMariaDump(dump, tables)
		return err
	})
	return outline, err
}

// splitMariaDump copies the tables of a dump, with their rows, and returns the rest. Both parts start with the dump's settings.
func splitMariaDump(dump io.Reader, tables io.Writer) (*mariaOutline, error) {
	s := &mariaSplitter{tables: bufio.NewWriterSize(tables, 64<<10)}
	s.section = io.MultiWriter(s.tables, &s.outline.objects)
	if err := eachMariaLine(dump, s.add); err != nil {
		return nil, err
	}
	if !s.isComplete { // mariadb would load a dump that ends between two statements
		return nil, errIncompleteDump
	}
	return &s.outline, s.tables.Flush()
}

// A mariaSplitter sorts the lines of a dump. It moves or drops only whole statements.
type mariaSplitter struct {
	outline mariaOutline
	tables  *bufio.Writer
	section io.Writer // gets the current line
	// inComment is true after a line like "-- text". mariadb-dump continues such a line if a name has a line break.
	inComment  bool
	isDropping bool // the current statement is left out
	isComplete bool
}

func (s *mariaSplitter) add(line mariaLine) (err error) {
	text := line.text
	if line.startsStatement {
		if text, err = s.beginStatement(line); err != nil {
			return err
		}
	} else if line.startsLine {
		s.addSequence(line)
	}
	if s.isDropping {
		return nil
	}
	s.outline.size += int64(len(text))
	_, err = s.section.Write(text)
	return err
}

// beginStatement chooses the section for a line between two statements, and returns the text to write.
func (s *mariaSplitter) beginStatement(line mariaLine) ([]byte, error) {
	isHeading := !s.inComment
	s.inComment = bytes.HasPrefix(line.text, []byte("-- "))
	s.isDropping = line.starts("LOCK TABLES `") // the lock would shut out the sequence in a column's default
	if len(line.text) > 1 {
		s.isComplete = bytes.HasPrefix(line.text, []byte("-- Dump completed"))
	}
	switch {
	case choosesDatabase().Match(line.code):
		return nil, errors.New("it chooses its own database. Make a dump without --databases")
	case isHeading && headsTable().Match(line.text):
		s.section, s.outline.hasTables = s.tables, true
	case (isHeading && headsObjects().Match(line.text)) || line.starts("/*!50003 SET @saved_cs_client"):
		s.section = &s.outline.objects
	case line.starts("ALTER DATABASE "):
		s.section = &s.outline.objects
		if named := altersDatabase().Find(line.code); named != nil { // the dump may be of another database
			return append([]byte("ALTER DATABASE"), line.text[len(named):]...), nil
		}
	}
	return line.text, nil
}

// addSequence notes the sequence in the default of a column, if the line defines such a column.
func (s *mariaSplitter) addSequence(line mariaLine) {
	if s.section == &s.outline.objects || !bytes.HasPrefix(line.code, []byte("  `")) {
		return
	}
	if at := usesSequence().FindSubmatchIndex(line.code); at != nil {
		s.outline.sequences = append(s.outline.sequences, string(line.text[at[2]:at[3]]))
	}
}

package databases

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"os"

	"golem/scrolls/pattern"
)

// A mariaOutline is the output of mariadb-dump without the tables.
type mariaOutline struct {
	objects   bytes.Buffer // SQL that creates the views, triggers, routines and events
	sequences []string     // the qualified names in the defaults of columns
	hasTables bool
	size      int64
}

var (
	startsTable   = pattern.Of("^-- (Table|Sequence) structure for ")
	startsObjects = pattern.Of(`^(-- (Temporary \w+ structure|Final view structure|Dumping events|Dumping routines) for |/\*!50003 SET @saved_cs_client|ALTER DATABASE )`)
	usesSequence  = pattern.Of("^  `.* DEFAULT .*\\bnextval\\((`[^`]+`\\.`[^`]+`)\\)")
	// choosesDatabase matches the statements of mariadb-dump --databases, which would bypass the scratch database.
	choosesDatabase = pattern.Of("(?i)^(/\\*![0-9]+ )?(USE `|USE [^ ]+;|(CREATE|DROP) DATABASE )")
	altersDatabase  = pattern.Of("^ALTER DATABASE (`[^`]*`)+")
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
	const bufferSize = 64 << 10
	outline, in, out := &mariaOutline{}, bufio.NewReaderSize(dump, bufferSize), bufio.NewWriterSize(tables, bufferSize)
	to := io.MultiWriter(out, &outline.objects)
	var continuesLine, inBody, isComplete bool
	for {
		line, err := in.ReadSlice('\n')
		starts := func(prefix string) bool { return bytes.HasPrefix(line, []byte(prefix)) }
		if !continuesLine && len(line) > 1 {
			isComplete = starts("-- Dump completed")
		}
		switch {
		case continuesLine || starts("("): // a row
		case starts("DELIMITER ;"):
			inBody = starts("DELIMITER ;;")
		case inBody:
		case choosesDatabase().Match(line):
			return nil, errors.New("it chooses its own database. Make a dump without --databases")
		case startsTable().Match(line):
			to, outline.hasTables = out, true
		case startsObjects().Match(line):
			to, line = &outline.objects, altersDatabase().ReplaceAll(line, []byte("ALTER DATABASE")) // the dump may be of another database
		case starts("LOCK TABLES `"): // the lock would shut out the sequence in a column's default
			line = nil
		case usesSequence().Match(line):
			outline.sequences = append(outline.sequences, string(usesSequence().FindSubmatch(line)[1]))
		}
		if _, err := to.Write(line); err != nil {
			return nil, err
		}
		outline.size += int64(len(line))
		continuesLine = errors.Is(err, bufio.ErrBufferFull)
		switch {
		case errors.Is(err, io.EOF) && !isComplete: // mariadb would load a dump that ends between two statements
			return nil, errIncompleteDump
		case errors.Is(err, io.EOF):
			return outline, out.Flush()
		case err != nil && !continuesLine:
			return nil, err
		}
	}
}

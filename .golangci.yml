# Every linter that runs is named here, with why. None is on by default.
version: "2"

linters:
  default: none
  enable:
    - errcheck # an error that is dropped is a change nobody knows of
    - govet # what the compiler could have said
    - ineffassign # a value that is never read hides a thought that was lost
    - staticcheck # bugs and dead ends that are known by their form
    - unused # code that nothing calls is wrong sooner or later
    - errorlint # wrapped errors need errors.Is and errors.As
    - bodyclose # a body left open keeps its connection
    - rowserrcheck # rows that broke off half way look like fewer rows
    - sqlclosecheck # rows left open hold the journal's read lock
    - misspell # docs are part of the product
    - depguard # packages that know no host, and libraries that golem avoids; e2e/source/floors_test.go has the floors
    - forbidigo # only main prints, and only main exits
  settings:
    errcheck:
      exclude-functions:
        # What was only read, or was written and checked by other means, is closed on
        # the way out; strings.Builder never fails.
        - (*os.File).Close
        - (*os.Root).Close
        - (io.Closer).Close
        - (io.ReadCloser).Close
        - (net.Conn).Close
        - (*golem/state.Journal).Close # closed a second time on the way out of an error
        - (*golem/state.Reader).Close # it only read
        - (*golem/state.conn).close # a database in memory, to compare with
        - (*database/sql.DB).Close
        - (*database/sql.Rows).Close
        - (*strings.Builder).WriteString
        - (*strings.Builder).WriteByte
        - (*strings.Builder).WriteRune
        - fmt.Fprintf
        - fmt.Fprintln
        - golang.org/x/sys/unix.Close
        - os.Remove
        - os.RemoveAll
    misspell:
      ignore-rules: [konfiguration] # in the tests of German logs
    staticcheck:
      checks: ["all", "-ST1000", "-ST1003", "-ST1020", "-QF1001", "-QF1008"] # naming and layout as the style says
    depguard:
      rules:
        texts:
          files: ["**/scrolls/*.go", "**/scrolls/{funcs,mask,syntax,usage}/*.go", "**/reconcilers/kinds/file/formats/*.go"]
          deny:
            - {pkg: golang.org/x/sys, desc: "this package knows no host"}
        formats:
          files: ["**/reconcilers/kinds/file/formats/*.go"]
          list-mode: lax
          allow: [golem/e2e/steady, golem/internal/hcltext]
          deny:
            - {pkg: golem, desc: "formats knows texts only"}
        e2e:
          files: ["**/e2e/**/*.go", "!**/e2e/testdata/**"]
          list-mode: lax
          allow: [golem/e2e/steady, golem/e2e/internal]
          deny:
            - {pkg: golem, desc: "e2e runs the binary and imports nothing of it"}
        everywhere:
          files: ["$all"]
          deny:
            - {pkg: github.com/charmbracelet/bubbletea, desc: "its init asks the terminal and waits five seconds"}
            - {pkg: github.com/pkg/errors, desc: "errors and fmt wrap errors"}
            - {pkg: io/ioutil, desc: "os and io have it"}
    forbidigo:
      forbid:
        - {pattern: '^fmt\.Print.*$', msg: "only main prints; return the value, or take a writer"}
        - {pattern: '^(print|println)$', msg: "only main prints"}
        - {pattern: '^os\.Exit$', msg: "only main exits; return an error"}
        - {pattern: '^log\.(Print|Fatal|Panic).*$', msg: "return errors, do not log them"}
  exclusions:
    rules:
      - {path: 'state/conn\.go', linters: [sqlclosecheck]} # statements are prepared once and closed with the connection
      - {path: '^(e2e/bench/|e2e/internal/runner/|e2e/internal/mutants/)?main\.go$', linters: [forbidigo]} # the one place that exits
      - {path: '^e2e/internal/harness/(main|lock)\.go$', linters: [forbidigo]} # TestMain exits
      # age deprecates X25519 and ssh keys, but users' recipients have such keys. So does each journal, for its plan files.
      - {text: 'SA1019: filippo\.io/age.*not post-quantum', linters: [staticcheck]}
      - {path: '_test\.go$', linters: [errcheck, forbidigo]} # a child process of a test exits; clean-up may fail
issues:
  max-issues-per-linter: 0
  max-same-issues: 0

// Package markup writes the texts of a plan in the languages of other programs: HTML, Markdown, Mermaid and DOT.
//
// A name from a scroll or the host stays text in each of them. The scripts in golem/e2e compare the output.
package markup

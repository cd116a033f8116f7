// Package markup renders a plan as HTML, Markdown, Mermaid or DOT. It escapes all names from the scroll and the host.
// The scripts in golem/e2e compare the output.
package markup

"""Renders one page's Markdown as GitHub does, except that HTML stays text.

MkDocs' own parser reads nested lists, tables and anchors differently, so a page could be right in only one place.
"""

import html
import re

import pygments
from markdown_it import MarkdownIt
from pygments.formatters import HtmlFormatter
from pygments.lexer import RegexLexer, bygroups
from pygments.lexers import TextLexer, get_lexer_by_name
from pygments.token import Comment, Keyword, Name, Number, String, Text
from pygments.util import ClassNotFound


class HCLLexer(RegexLexer):
    """Pygments' lexer for terraform knows only terraform's blocks."""

    tokens = {
        "root": [
            (r"(#|//).*", Comment),
            (r"<<-?(\w+)\n(.*\n)*? *\1$", String),
            (r'"', String, "string"),
            (r'^( *)(\w+)(?= +["{])', bygroups(Text, Keyword)),
            (r"(true|false|null|for|in|if)\b", Keyword),
            (r"\w+(?=\()", Name.Function),
            (r"\d+\b", Number),
            (r"\w+|.|\n", Text),
        ],
        "string": [
            (r'"|\n', String, "#pop"),
            (r"\$\{.*?\}", Name.Constant),
            (r"\\.|\$\$|.", String),
        ],
    }


def lexer_for(language):
    try:
        return HCLLexer() if language == "hcl" else get_lexer_by_name(language)
    except ClassNotFound:
        return TextLexer()


def render_fence(_renderer, tokens, index, _options, _env):
    fence = tokens[index]
    return pygments.highlight(fence.content, lexer_for(fence.info.strip()), HtmlFormatter(wrapcode=True))


def render_html(_renderer, tokens, index, _options, _env):
    """Drops comments, which mark snippets for the tests, and escapes all other HTML."""
    text = html.escape(re.sub(r"(?s)<!--.*?-->", "", tokens[index].content).strip())
    return f"<p>{text}</p>\n" if text and tokens[index].block else text


PARSER = MarkdownIt("commonmark").enable("table")
PARSER.add_render_rule("fence", render_fence)
PARSER.add_render_rule("html_block", render_html)
PARSER.add_render_rule("html_inline", render_html)


def text_of(inline):
    return "".join(child.content for child in inline.children)


class Document:
    """A parsed page. Its headings have the form that MkDocs wants for a table of contents."""

    def __init__(self, markdown):
        self.tokens = PARSER.parse(markdown)
        self.headings = []
        columns, column = [], 0
        for token, inline in zip(self.tokens, self.tokens[1:]):
            if token.type == "heading_open":
                self._add_heading(token, inline)
            elif token.type == "thead_open":
                columns = []
            elif token.type == "th_open":
                columns.append(text_of(inline))
            elif token.type == "tr_open":
                column = 0
            elif token.type == "td_open":
                if columns[column]:
                    token.attrs["data-column"] = columns[column]  # for manual.css
                column += 1

    def _add_heading(self, heading, inline):
        text = text_of(inline)
        anchor = slug = re.sub(r"[^\w -]", "", text.lower()).replace(" ", "-")
        repeats = 0
        while self.has_anchor(anchor):
            repeats += 1
            anchor = f"{slug}-{repeats}"
        heading.attrs["id"] = anchor
        self.headings.append({"level": int(heading.tag[1]), "id": anchor, "name": html.escape(text, quote=False)})

    def has_anchor(self, anchor):
        return any(heading["id"] == anchor for heading in self.headings)

    def links(self):
        """Yields the token of each link and picture, with the name of the attribute that has its address."""
        for token in self.tokens:
            for child in token.children or []:
                if child.type in ("link_open", "image"):
                    yield child, "src" if child.type == "image" else "href"

    def html(self):
        return PARSER.renderer.render(self.tokens, PARSER.options, {})

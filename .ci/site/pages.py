"""Collects the site's pages by following the links from the README, and rewrites each link for the site.

Paths are relative to the working directory, the top of the repository.
"""

import html
import os
import re
from pathlib import Path
from urllib.parse import unquote, urlsplit

from render import Document

HOME = Path("README.md")
INDEX = Path("docs/README.md")
KINDS = Path("docs/kinds")
MODULES = Path("docs/modules")
MODULE_SOURCES = Path("commands/modules")
EXAMPLES = Path("examples")
DESIGN = Path("docs/design/README.md")

# The pages that the navigation shows below each of these.
CHILDREN = {KINDS: "docs/kinds/*.md", EXAMPLES / "README.md": "examples/*/README.md", DESIGN: "docs/design/[a-z]*.md"}


def children_of(path):
    return sorted(Path().glob(CHILDREN[path]))


def is_picture(path):
    return path.suffix in (".svg", ".png")


def url_of(path):
    if path == INDEX:
        return "manual.html"
    name = str(path).removeprefix("docs/")
    if is_picture(path):
        return name
    if path == KINDS:
        return f"{name}/index.html"
    if path.suffix != ".md":
        return f"source/{name}.html".replace("/.", "/")  # MkDocs skips hidden files
    name = re.sub(r"^(\w+/[\w-]+)/README", r"\1", name)
    return name.replace("README", "index").removesuffix(".md").lower() + ".html"


def resolve(page, address):
    """Returns the path that a relative link means. A directory stands for its README, if it has one."""
    directory = page if page.is_dir() else page.parent
    path = Path(os.path.relpath((directory / unquote(address)).resolve())) if address else page
    return path / "README.md" if (path / "README.md").is_file() else path


def fenced(path):
    return f"\n``````{path.suffix[1:]}\n{path.read_text('utf-8').rstrip()}\n``````\n"


def listing(directory, pattern):
    files = sorted(path for path in directory.glob(pattern) if path.is_file())
    return "".join(f"\n**`{path.relative_to(directory)}`**\n{fenced(path)}" for path in files)


def overview(directory):
    """Returns a table of the kinds, each with the first sentence of its page."""
    rows = ""
    for path in children_of(directory):
        name, summary = re.search(r"(?ms)^# (.*?)\n\n(.*?\.)\s", path.read_text("utf-8")).groups()
        rows += f"| [{name}]({path.relative_to(directory)}) | {' '.join(summary.split())} |\n"
    return f"# {directory.name.title()}\n\n| name | |\n|---|---|\n{rows}"


def markdown_of(path):
    """Returns a path's page. A linked source file gets one, too, so that the site needs no forge."""
    if path == KINDS:
        return overview(path)
    if path.is_dir():
        names = "".join(f"- `{name}`\n" for name in sorted(os.listdir(path)))
        return f"# `{path}`\n\nThis directory of the repository has:\n\n{names}"
    if path.suffix != ".md":
        return f"# `{path}`\n{fenced(path)}"
    markdown = path.read_text("utf-8")
    if path.parent.parent == EXAMPLES:
        return markdown + "\n## Source\n" + listing(path.parent, "**/*.hcl") + listing(path.parent, "**/*.t*pl")
    if path.parent == MODULES:
        return markdown + listing(MODULE_SOURCES / path.stem, "variables.hcl")
    return markdown


class Site:
    def __init__(self):
        self.pages = {}
        self.pictures = set()
        self.errors = []
        for path in [HOME, *CHILDREN, *sorted(Path("docs").glob("*.md"))]:
            self._add(path)

    def _add(self, path):
        if path in self.pages:
            return
        self.pages[path] = Document(markdown_of(path))
        for token, attribute in self.pages[path].links():
            address = token.attrs[attribute]
            try:
                token.attrs[attribute] = self._follow(path, address, is_embedded=attribute == "src")
            except (OSError, ValueError) as error:
                self.errors.append(f"{path}: link to {address}: {error}")

    def _follow(self, page, address, is_embedded):
        """Adds a link's target to the site, and returns its address there."""
        link = urlsplit(address)
        if link.scheme or link.netloc:
            if is_embedded:
                raise ValueError("the site fetches nothing from elsewhere; put the picture into docs/pictures")
            return address
        target = resolve(page, link.path)
        if ".." in target.parts or not target.exists():
            raise ValueError("the repository has no such file")
        if is_picture(target):
            self.pictures.add(target)
        else:
            self._add(target)
            if link.fragment and not self.pages[target].has_anchor(unquote(link.fragment)):
                raise ValueError(f"{target} has no such heading")
        return link._replace(path=os.path.relpath(url_of(target), Path(url_of(page)).parent)).geturl()

    def title_of(self, path):
        headings = self.pages[path].headings
        return headings[0]["name"] if headings else html.escape(path.stem)

    def navigation(self):
        """Returns (title, path or list of such pairs): the index's parts and their sections, with the pages that their tables link."""
        return [("Overview", HOME), (self.title_of(INDEX), INDEX), *self._entries(INDEX.read_text("utf-8"), "\n## ")]

    def _entries(self, text, heading_mark):
        own_text, *sections = text.split(heading_mark)
        rows = "\n".join(line for line in own_text.splitlines() if line.startswith("|"))
        entries = []
        for title, address in re.findall(r"\[([^]]+)\]\(([^)#:]+)\)", rows):
            path = resolve(INDEX, address)
            if path in CHILDREN:
                entries.append((html.escape(title), [("Overview", path)] + [(self.title_of(page), page) for page in children_of(path)]))
            else:
                entries.append((html.escape(title), path))
        for section in sections:
            if below := self._entries(section, heading_mark.replace(" ", "# ")):
                entries.append((html.escape(section.partition("\n")[0]), below))
        return entries

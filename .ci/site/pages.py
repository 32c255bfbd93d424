"""Turns the repository's Markdown, and the files and folders that it links to, into pages for Zensical.

All paths are relative to the repository's root. The site has the same layout.
"""

import html
import os
import re
import subprocess
from collections import Counter
from pathlib import Path
from urllib.parse import unquote, urlsplit

from markdown_it import MarkdownIt
from markdown_it.tree import SyntaxTreeNode
from pygments.lexers import find_lexer_class_for_filename

PARSER = MarkdownIt("commonmark").enable(["table", "strikethrough"])
NOT_SEARCHED = "---\nsearch: {exclude: true}\nhide: [toc]\n---\n"


def parse(page: Path) -> SyntaxTreeNode:
    return SyntaxTreeNode(PARSER.parse(page.read_text(encoding="utf-8")))


def text_of(node: SyntaxTreeNode) -> str:
    return "".join(part.content for part in node.walk() if part.type in ("text", "code_inline"))


def local_links(page: Path, tree: SyntaxTreeNode) -> list[tuple[SyntaxTreeNode, Path]]:
    """Returns each link to another file or folder of the repository, with its target."""
    links = []
    for node in tree.walk():
        if node.type != "link":
            continue

        address = urlsplit(node.attrs["href"])
        if address.scheme or not address.path:
            continue

        target = Path(os.path.normpath(page.parent / unquote(address.path)))
        if not target.exists() or target.is_absolute() or ".." in target.parts:
            raise SystemExit(f"site: {page} links to {target}, which is not in the repository")
        if (target / "README.md").exists():
            target /= "README.md"

        links.append((node, target))

    return links


def page_name(source: Path) -> Path:
    """Returns the name of the page that shows a file or folder."""
    name = Path(re.sub(r"(^|/)\.", r"\1dot-", str(source)))  # hidden files are not published

    if source.is_dir():
        return name / "index.md"
    if source.name == "README.md":
        return name.with_name("index.md")
    if source.suffix == ".md":
        return name
    return Path(f"{name}.md")


def link_between(source: Path, target: Path) -> str:
    return os.path.relpath(page_name(target).with_suffix(".html"), page_name(source).parent)


def convert(source: Path) -> tuple[str, list[Path]]:
    """Returns the text of the page that shows a file or folder, and what that page links to."""
    if source.is_dir():
        return convert_folder(source)
    if source.suffix == ".md":
        return convert_markdown(source)
    return convert_file(source), []


def convert_markdown(page: Path) -> tuple[str, list[Path]]:
    """Zensical's dialect differs from GitHub's in nested lists, tables and anchors, so it gets most blocks as HTML.

    Headings stay Markdown for its table of contents, and code for its highlighting.
    """
    tree = parse(page)

    links = local_links(page, tree)
    for link, target in links:
        address = urlsplit(link.attrs["href"])
        link.attrs["href"] = address._replace(path=link_between(page, target)).geturl()

    anchors = Counter()
    blocks = []
    for block in tree.children:
        if block.type == "heading":
            blocks.append(heading(block, anchors))
        elif block.type == "fence":
            blocks.append(fence(block.info, block.content))
        elif block.type == "table":
            blocks.append(table(block))
        else:
            blocks.append(render(block))

    return "\n\n".join(blocks), [target for _, target in links]


def render(node: SyntaxTreeNode) -> str:
    return PARSER.renderer.render(node.to_tokens(), PARSER.options, {})


def heading(node: SyntaxTreeNode, anchors: Counter[str]) -> str:
    """Gives a heading the anchor that it has on GitHub, which numbers repeated ones."""
    anchor = re.sub(r"[^\w\- ]", "", text_of(node).lower()).replace(" ", "-")
    number = f"-{anchors[anchor]}" if anchors[anchor] else ""
    anchors[anchor] += 1

    level = int(node.tag[1])
    return f"{'#' * level} {node.children[0].content} {{#{anchor}{number}}}"


def table(node: SyntaxTreeNode) -> str:
    """Gives each row an anchor for the search, and each cell its column's name for narrow screens."""
    header, *rows = rows_of(node)

    for row in rows:
        row.attrs["id"] = row_anchor(row)
        for column, cell in zip(header.children, row.children):
            cell.attrs["data-column"] = text_of(column)

    return render(node)


def rows_of(node: SyntaxTreeNode) -> list[SyntaxTreeNode]:
    return [part for part in node.walk() if part.type == "tr"]


def row_anchor(row: SyntaxTreeNode) -> str:
    return f"line-{row.map[0] + 1}"


def fence(language: str, code: str) -> str:
    marker = "```"
    while marker in code:
        marker += "`"

    return f"{marker}{language}\n{code.rstrip()}\n{marker}\n"


def convert_file(file: Path) -> str:
    lexer = find_lexer_class_for_filename(file.name)
    language = lexer.aliases[0] if lexer else "text"

    return source_title(file) + fence(language, file.read_text(encoding="utf-8"))


def convert_folder(folder: Path) -> tuple[str, list[Path]]:
    """Lists a folder's files. Only those of the manual's examples get pages, since the source has thousands."""
    listing = subprocess.check_output(["git", "ls-files", "-z", folder], encoding="utf-8")
    files = [Path(name) for name in listing.split("\0") if os.path.isfile(name)]
    linked = files if folder.is_relative_to("docs") else []

    items = ""
    for file in files:
        item = html.escape(str(file.relative_to(folder)))
        if linked:
            item = f'<a href="{html.escape(link_between(folder, file))}">{item}</a>'
        items += f"<li>{item}</li>\n"

    return f"{source_title(folder)}<ul>\n{items}</ul>\n", linked


def source_title(source: Path) -> str:
    return f"{NOT_SEARCHED}# `{source.name}`\n\nIn the repository, this is `{source}`.\n\n"

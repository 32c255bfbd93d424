"""Derives the site's navigation from the manual's index."""

from pathlib import Path

from pages import local_links, page_name, parse, text_of

INDEX = Path("docs/README.md")


def navigation() -> list[dict]:
    """Makes a section of each heading of the index, with the pages in the table below it."""
    sections = [{"Overview": "index.md"}, {title(INDEX): str(page_name(INDEX))}]
    entries = []

    for block in parse(INDEX).children:
        if block.tag == "h2":
            entries = []
            sections.append({text_of(block): entries})
        elif block.type == "table":
            entries.extend(entry(page) for page in linked_pages(local_links(INDEX, block)))

    return sections


def entry(page: Path) -> dict:
    """A folder's README becomes a section, with the pages of that folder that it links to."""
    name = str(page_name(page))
    if page.name != "README.md":
        return {title(page).removeprefix("Rabbitonce"): name}  # alerts' names are too wide with it

    linked = linked_pages(local_links(page, parse(page)))
    children = [entry(child) for child in linked if child.parent == page.parent and child != page]
    return {title(page): [name, *children]}


def linked_pages(links: list[tuple]) -> list[Path]:
    """Returns each page once, in the order of the links."""
    return list(dict.fromkeys(target for _, target in links if target.suffix == ".md"))


def title(page: Path) -> str:
    for block in parse(page).children:
        if block.tag == "h1":
            return text_of(block)

    raise SystemExit(f"site: {page} has no title: begin it with a line such as '# Title'")

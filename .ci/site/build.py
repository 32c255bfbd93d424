"""Prepares the pages and the configuration in .cache/site, and runs Zensical on them. The script `build` starts it."""

import json
import os
import shutil
import subprocess
import sys
from importlib.resources import files
from pathlib import Path

import yaml
from navigation import navigation
from pages import convert, page_name
from search import index_rows

HERE = Path(".ci/site")
MANUAL = Path("docs")
WORK = Path(".cache/site")
PAGES = WORK / "pages"
PUBLIC = WORK / "public"

REDIRECT = """<!doctype html>
<title>rabbitonce</title>
<link rel="icon" href="data:,">
<script>location.replace({headings}[location.hash] ?? "{target}" + location.hash)</script>
<a href="{target}">Continue to the page</a>
"""


def main() -> None:
    if WORK.exists():
        shutil.rmtree(WORK)

    sources = write_pages()
    shutil.copytree("docs/images", PAGES / "docs/images")
    shutil.copy(HERE / "site.css", PAGES)
    shutil.copy(files("zensical_ui") / "templates/.icons/lucide/rabbit.svg", PAGES / "favicon.svg")

    configuration = yaml.safe_load((HERE / "zensical.yml").read_bytes())
    configuration["nav"] = navigation()
    write(WORK / "mkdocs.yml", yaml.safe_dump(configuration))

    zensical = subprocess.run([sys.executable, "-S", "-m", "zensical", "build", "--strict"], cwd=WORK, check=False)
    if zensical.returncode != 0:
        raise SystemExit("site: Zensical failed; its reasons are above")

    index_rows(PUBLIC / "search.json")

    moved = yaml.safe_load((HERE / "moved.yml").read_bytes())
    for address in moved:
        if "#" not in address:
            write_redirect(address, moved)

    for source in sources:
        if source.suffix == ".md" and source.is_relative_to(MANUAL):
            write_redirect(str(source.relative_to(MANUAL)), moved)


def write_pages() -> set[Path]:
    """Writes a page for everything that links lead to, beginning at the README. Returns the pages' sources."""
    written = set()
    pending = [Path("README.md")]

    while pending:
        source = pending.pop()
        if source in written:
            continue

        text, linked = convert(source)
        write(PAGES / page_name(source), text)
        written.add(source)
        pending.extend(linked)

    return written


def write_redirect(page: str, moved: dict[str, str]) -> None:
    """The program and the alerts name a page by its Markdown file. A folder of that name leads to the page."""
    target = link_from(page, moved.get(page, page))
    headings = {old.removeprefix(page): link_from(page, new) for old, new in moved.items() if old.startswith(f"{page}#")}

    write(PUBLIC / MANUAL / page / "index.html", REDIRECT.format(target=target, headings=json.dumps(headings)))


def link_from(folder: str, address: str) -> str:
    """Returns the link from a folder of the site to a page or heading. Both are relative to the manual."""
    page, separator, anchor = address.partition("#")
    file = page_name(MANUAL / page).with_suffix(".html")

    return os.path.relpath(file, MANUAL / folder) + separator + anchor


def write(file: Path, text: str) -> None:
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text, encoding="utf-8")


if __name__ == "__main__":
    main()

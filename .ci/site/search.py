"""Makes each setting, log message and metric a search result of its own.

Zensical finds whole sections, and ranks matches in titles first. A row of a long table would come after every passing mention.
"""

import html
import json
from pathlib import Path

from pages import page_name, parse, row_anchor, rows_of, text_of

PAGES = [
    Path("docs/5-reference/configuration.md"),
    Path("docs/5-reference/logs.md"),
    Path("docs/5-reference/metrics.md"),
    Path("docs/3-run/notices.md"),
    Path("docs/3-run/troubleshooting.md"),
]


def index_rows(index_file: Path) -> None:
    """Adds the rows whose first cell quotes a name or a message to Zensical's index."""
    index = json.loads(index_file.read_bytes())
    items = {item["location"]: item for item in index["items"]}

    for page in PAGES:
        location = str(page_name(page).with_suffix(".html"))

        for row in rows_of(parse(page)):
            name, *others = row.children
            if not any(part.type == "code_inline" for part in name.walk()):
                continue

            result = {
                "location": f"{location}#{row_anchor(row)}",
                "level": 2,
                "title": html.escape(text_of(name), quote=False),
                "text": html.escape(" · ".join(filter(None, map(text_of, others))), quote=False),
            }
            index["items"].append(items[location] | result)

    index_file.write_text(json.dumps(index), encoding="utf-8")

"""Copies the manual to DIRECTORY/pages, and writes DIRECTORY/mkdocs.yml with the menu of docs/README.md.

The Markdown files are written for a code host, so they also link to source files. Each of those becomes a page.
"""

import html
import json
import os
import re
import shutil
import sys
from pathlib import Path

import yaml  # type: ignore[import-untyped]  # Zensical installs it

INDEX = Path("docs/README.md")
ALERTS = Path("docs/alerts.yaml")
IMAGES = (".png", ".svg")
CODE_OR_LINK = re.compile(r"(?ms)^ *```.*?^ *```|`[^`\n]+`|\]\((?P<path>[^)#:\s]+)(?P<anchor>#[^)]*)?\)")
FILE_FENCE = re.compile(r"(?m)^```(\w+) (\S+\.\w+)$")
NAMED_FENCE = re.compile(r"(?m)^```(\w+) [\w-]+$")  # the name is only for tests
ENTRY = re.compile(r"(?m)^- \[(.+?)\]\((.+?)\)")


def resolve(page: Path, link: str) -> Path:
    return Path(os.path.normpath(page.parent / link))


def links(text: str) -> dict[str, Path]:
    """Return the pages that a part of the index lists, by their titles."""
    return {title: resolve(INDEX, link) for title, link in ENTRY.findall(text)}


def menu(text: str, level: int = 2) -> list[dict[str, object]]:
    """Return the menu for a part of the index. Each heading of the given level begins a submenu."""
    own, *sections = text.split(f"\n{'#' * level} ")
    entries: list[dict[str, object]] = [{title: str(page)} for title, page in links(own).items()]
    for section in sections:
        entries.append({section.partition("\n")[0]: menu(section, level + 1)})
    return entries


def write(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text, "utf-8")


def listing(file: Path) -> str:
    language = file.suffix.lstrip(".") or "text"
    return f'\n``````{language} title="{file}"\n{file.read_text("utf-8").rstrip()}\n``````\n'


def source_page(source: Path) -> str:
    """Return a page that shows a file, or the files of a folder. The search leaves it out."""
    files = [source] if source.is_file() else sorted(path for path in source.rglob("*") if path.is_file())
    return f"---\nsearch:\n  exclude: true\n---\n# {source.name}\n" + "".join(listing(file) for file in files)


def alerts_page() -> str:
    """Return a page with a section for each alert, to which the search can lead, and then the file."""
    text = "# Alerts\n\nThe rules for Prometheus are in [the file](#the-file) at the end.\n"
    for group in yaml.safe_load(ALERTS.read_text("utf-8"))["groups"]:
        for rule in group["rules"]:
            if "alert" not in rule:
                continue
            summary = html.escape(rule["annotations"]["summary"])
            remedy = html.escape(rule["annotations"]["description"])
            text += f"\n## {rule['alert']}\n\n<p><b>{rule['labels']['severity']}:</b> {summary}</p>\n<p>{remedy}</p>\n"
    return f'{text}\n## The file\n\n<div data-search-exclude markdown="1">\n{listing(ALERTS)}\n</div>\n'


def copy_page(page: Path, pages: Path) -> None:
    """Copy a page, with the images and source files that it links to."""

    def follow(match: re.Match[str]) -> str:
        link = match["path"]
        if link is None or link.endswith(".md"):
            return match[0]
        target = resolve(page, link)
        if not target.exists():
            sys.exit(f"{page} links to {link}, which does not exist")
        if target.suffix in IMAGES:
            (pages / target).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(target, pages / target)
            return match[0]
        write(pages / f"{target}.md", alerts_page() if target == ALERTS else source_page(target))
        return f"]({link.rstrip('/')}.md)"

    text = CODE_OR_LINK.sub(follow, page.read_text("utf-8"))
    text = NAMED_FENCE.sub(r"```\1", text)
    write(pages / page, FILE_FENCE.sub(r'```\1 title="\2"', text))


def settings(index: str) -> dict[str, object]:
    return {
        "site_name": "weir",
        "docs_dir": "pages",
        "nav": menu(index),
        "theme": {
            "font": False,  # it would come from the internet
            # The theme remembers a reader's entry. Only the first one follows later changes of the system's mode.
            "palette": [
                {"media": "(prefers-color-scheme)"},
                {"media": "(prefers-color-scheme: light)", "scheme": "default"},
                {"media": "(prefers-color-scheme: dark)", "scheme": "slate"},
            ],
            "features": ["content.code.copy", "navigation.footer", "search.highlight"],
        },
        "extra_css": ["site.css"],
        "plugins": ["search", "offline"],
        "extra": {"homepage": "index.html", "polyfills": ["iframe-worker.js"]},
        # Only what a code host does, too. The default set would give $, ^ and ~ a meaning.
        "markdown_extensions": [
            "tables",
            "md_in_html",  # for tables in <details markdown>
            "pymdownx.highlight",
            "pymdownx.superfences",
            {"toc": {"permalink": True, "slugify": {"kwds": {"case": "lower"}}}},
        ],
    }


def main(directory: Path) -> None:
    index = INDEX.read_text("utf-8")
    for page in [INDEX, *links(index).values()]:
        copy_page(page, directory / "pages")
    write(directory / "mkdocs.yml", json.dumps(settings(index)))


if __name__ == "__main__":
    main(Path(sys.argv[1]))

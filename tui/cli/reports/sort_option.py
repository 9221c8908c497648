"""The `--sort` option. It is apart from `sorting.py`, which takes too long to import for a help page."""

from typing import Final

import click

sort_option: Final = click.option(
    "--sort",
    metavar="COLUMN",
    help="Sort by this column. The largest amounts and the worst states come first, unless you add :asc or :desc.",
)

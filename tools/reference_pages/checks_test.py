"""Plants faults in the generator's inputs and expects a report of each. It needs no build."""

import tempfile
import unittest
from pathlib import Path
from unittest import mock

from . import alerts, cli, decisions, file_formats, log_events, metrics, prelude
from .help_text import Option, parse_help
from .page import Page

HELP = """copies files
Usage: copy [OPTIONS]

Options:
  -h,--help                   Print this help message and exit
  --out TEXT                  the folder
  --mode TEXT:{fast,careful,dry}=fast
                              how to copy
  --undescribed-flag-with-a-long-name TEXT
  --quiet

Exit status: 0 success.
"""


def problems(build, suffix, old, new):
    """Returns the problems of a page after replacing text in the files that end in `suffix`."""
    read_text = Path.read_text

    def edited(path, **options):
        text = read_text(path, **options)
        return text.replace(old, new) if str(path).endswith(suffix) else text

    with mock.patch.object(Path, "read_text", edited):
        return "\n".join(build().problems)


class Checks(unittest.TestCase):
    def test_renamed_items_are_missing_and_obsolete(self):
        for build, name in [
            (log_events.build, "worker_dead"),
            (metrics.build, "warpsmith_store_up"),
            (decisions.build, "blocks_per_sm"),
            (decisions.build, "fold_constants"),
        ]:
            with self.subTest(name):
                found = problems(build, ".cc", f'{name}"', f'{name}_x"')
                self.assertIn(f"`{name}_x` has no entry", found)
                self.assertIn(f"`{name}`. Remove its entry", found)

    def test_reports_undocumented_prelude_function(self):
        found = problems(prelude.build, ".cuh", "lane_id(", "lane_index(")
        self.assertIn("`lane_index` has no entry", found)

    def test_reports_alert_without_runbook(self):
        rule = "      - {alert: New, expr: up, labels: {severity: info}}\n"
        found = problems(alerts.build, ".yaml", "    rules:\n", "    rules:\n" + rule)
        self.assertIn("New has no description", found)

    def test_reports_field_without_description(self):
        found = problems(lambda: file_formats.build("run"), ".json", '"description"', '"x"')
        self.assertIn("`budget.tokens` has no description", found)

    def test_parses_long_and_undescribed_options(self):
        expected = [
            Option("--out", "TEXT", "the folder"),
            Option("--mode", "TEXT:{fast,careful,dry}=fast", "how to copy"),
            Option("--undescribed-flag-with-a-long-name", "TEXT", ""),
            Option("--quiet", "", ""),
        ]
        self.assertEqual(parse_help(HELP).options, expected)

    def test_finds_edited_missing_and_leftover_pages(self):
        pages = [Page(f"{name}.md", name, "", "a test") for name in ("same", "edited", "missing")]
        with tempfile.TemporaryDirectory() as scratch:
            folder = Path(scratch)
            (folder / "same.md").write_text(pages[0].text())
            (folder / "edited.md").write_text(pages[1].text() + "More.\n")
            (folder / "leftover.md").touch()
            self.assertEqual(
                cli.outdated(pages, folder), ["edited.md", "leftover.md", "missing.md"]
            )
            cli.write(pages, folder)
            self.assertEqual(cli.outdated(pages, folder), [])

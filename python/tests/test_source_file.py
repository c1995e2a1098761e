"""Files from other editors and locales."""

import pytest

from warpsmith.importer.source_file import decode_source

TEXT = "name = 'café'\n\n"


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-be", "utf-32"])
@pytest.mark.parametrize("line_end", ["\n", "\r\n", "\r"])
def test_gives_the_text_of_the_clean_file(encoding, line_end):
    assert decode_source(TEXT.replace("\n", line_end).encode(encoding)) == TEXT


def test_replaces_bytes_of_another_encoding():
    assert decode_source(b"x = 1  # caf\xe9\n") == "x = 1  # caf\ufffd\n"

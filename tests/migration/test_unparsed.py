"""The lines that `import` writes are not searched for secrets, unlike anything that the user adds to them."""

from unittest.mock import Mock

import pytest

from factorywager.migration import unparsed
from factorywager.project.dotenv.syntax.header import HEADER
from factorywager.project.value_files import parse_value_file

OWN_LINES = (*HEADER, "# API_TOKEN=fw://local.shop%2Fproduction/api-token")


def find_lines(*lines):
    source = parse_value_file("\n".join([*lines, ""]).encode(), ".env", {})
    return [each.line for each in unparsed.find_unparsed_secrets(source)]


def test_secret_search_skips_the_dotenv_lines_that_import_wrote(monkeypatch):
    search = Mock(return_value=[])
    monkeypatch.setattr(unparsed, "find_possible_secrets", search)
    assert find_lines(*OWN_LINES, "PORT=3000") == []
    assert search.call_args.args[0].strip() == b"PORT="


@pytest.mark.parametrize("line", OWN_LINES)
def test_a_secret_appended_to_a_line_written_by_import_is_found(line):
    assert find_lines("PORT=3000", f"{line} old password=Rk3vQ9xLm2Rt7YwB") == [2]

"""The quick index of a dotenv file."""

from factorywager.project.dotenv.syntax.lines import index_lines


def test_an_escaped_single_quote_does_not_end_a_value_of_several_lines() -> None:
    lines = index_lines("LEVEL=info\nBANNER='Hello\nLEVEL=trace is Bob\\'s choice\nbye'\n")
    assert lines["LEVEL"].text == "info"

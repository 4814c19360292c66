"""Comments become spaces, over which no pattern may backtrack: with these, that would take many minutes."""

import pytest

from factorywager.project.survey.env_reads.languages import find_reader


@pytest.mark.parametrize(
    ("file", "code"),
    [
        ("a.js", "const a = process.env.A"),
        ("a.js", "const { A } = process.env"),
        ("a.go", 'var a = os.Getenv("A")'),
        ("a.rb", 'ENV["A"]; ENV.fetch'),
    ],
)
def test_source_scanner_finds_a_variable_before_a_very_long_comment_without_hanging(file: str, code: str) -> None:
    comment = ("#" if file == "a.rb" else "//") + "x" * 2000 + "\n"
    assert len(list(find_reader(file, "")(f"{code}\n{comment * 100}end\n"))) == 1

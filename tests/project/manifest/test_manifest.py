# ruff: noqa: E501 - tables of texts
"""The manifest's syntax, how several manifests are merged, and the position of each error."""

import os
import random
import tomllib

import jsonschema
import pytest

from factorywager.project.manifest.compiled import ChainItem, Declaration, Manifest, _OptionalKey
from factorywager.project.manifest.effective import compile_files
from factorywager.project.manifest.grammar import SECRET
from factorywager.project.manifest.merging import LayerRole, ManifestLayer
from factorywager.project.manifest.problem import ManifestProblem
from factorywager.project.manifest.schema import build_manifest_schema
from factorywager.project.manifest.tree import ManifestTree, parse_manifest
from harness.pages.manifest_page import EXAMPLE
from harness.plugin.repeats import often

_VERSION = (1, 4, 0)


def _compiled(
    *files: tuple[str, LayerRole, str], named: tuple[str, ...] = ()
) -> tuple[Manifest | None, list[ManifestProblem]]:
    layers = []
    for name, role, text in files:
        tree = parse_manifest(text.encode(), name)
        if isinstance(tree, ManifestProblem):
            return None, [tree]
        layers.append(ManifestLayer(tree, role))
    return compile_files(layers, named, _VERSION)


def _manifest(*files: tuple[str, LayerRole, str] | str, named: tuple[str, ...] = ()) -> Manifest:
    whole: list[tuple[str, LayerRole, str]] = [
        ("factorywager.toml", "project", f) if isinstance(f, str) else f for f in files
    ]
    manifest, problems = _compiled(*whole, named=named)
    assert manifest is not None, problems
    return manifest


def _problems(text: str, *, named: tuple[str, ...] = ()) -> list[str]:
    manifest, problems = _compiled(("f.toml", "project", text), named=named)
    assert (manifest is None) == any(not problem.is_warning for problem in problems)
    return list(map(str, problems))


def test_a_profile_overrides_declarations_and_inherits_from_other_profiles() -> None:
    manifest = _manifest(EXAMPLE, named=("prod",))
    assert manifest.services == ["shop-api/prod", "shop-api"]
    assert manifest.declarations["DB_HOST"].default == "db.internal"
    assert manifest.declarations["DB_PASSWORD"].chain == [ChainItem("env"), ChainItem("openbao")]
    assert manifest.declarations["OTP"].chain == [ChainItem("prompt")]
    assert manifest.declarations["STRIPE_KEY"].delivery == "get"
    assert manifest.needs_reason
    assert not _manifest(EXAMPLE, named=("test",)).may_prompt
    assert _manifest(EXAMPLE, named=("dev", "test")).services == ["shop-api/test", "shop-api/dev", "shop-api"]


def test_empty_profile_table_inherits_no_service_and_can_be_named_in_required() -> None:
    alone = _manifest(
        '[project]\nname = "p"\n[profiles]\nprod = {}\n[secrets.A]\nrequired = ["prod"]\n', named=("prod",)
    )
    assert alone.services == ["p/prod"]
    assert alone.declarations["A"].required is True


def test_allows_delivery_follows_each_secret_s_deliver_key() -> None:
    manifest = _manifest(
        '[project]\nname = "p"\n'
        + "".join(f'[secrets.{d.upper()}]\ndeliver = "{d}"\n' for d in ("shell", "run", "broker", "get", "never"))
    )
    reach = {
        level: [name for name, each in manifest.declarations.items() if each.allows_delivery(level)]
        for level in ("shell", "run", "broker", "get")
    }
    assert reach == {
        "shell": ["SHELL"],
        "run": ["SHELL", "RUN"],
        "broker": ["SHELL", "RUN", "BROKER"],
        "get": ["SHELL", "RUN", "GET"],  # a value that is only for requests is not handed out by name either
    }


def test_merging_manifests_overrides_key_by_key_but_replaces_an_inline_table_whole() -> None:
    manifest = _manifest(
        ("root/factorywager.toml", "project", '[project]\nname = "p"\n[secrets.A]\nabout = "1"\ndefault = "1"\nas = { file = "f", mode = "0440" }\n[secrets.B]\n'),
        ("factorywager.toml", "project", '[secrets.A]\ndefault = "2"\nas = { file = "g" }\n[secrets.B]\nabsent = true\n'),
    )  # fmt: skip
    a = manifest.declarations["A"]
    assert (a.about, a.default, a.file) == ("1", "2", ("g", 0o400, "A"))
    assert list(manifest.declarations) == ["A"]
    assert manifest.origin("A", "default") == ["root/factorywager.toml:5:1", "factorywager.toml:2:1"]


@pytest.mark.parametrize(
    ("earlier", "later", "expected"),
    [
        ('["A", "B"]', '{ exclude = ["B"] }', ["A"]),
        ('["A", "B"]', '{ include = ["C"] }', ["C"]),
        ('["A"]', '{ tags = ["t"] }', ["A", "C"]),
        ("[]", '{ tags = ["t"] }', ["C"]),
        ('{ tags = ["t"], exclude = ["B"] }', '["B"]', ["B"]),
    ],
)
def test_a_scope_may_be_an_array_in_one_file_and_a_table_in_another(
    earlier: str, later: str, expected: list[str]
) -> None:
    declarations = '[project]\nname = "p"\n[secrets]\nA = {}\nB = {}\nC = { tags = ["t"] }\n'
    manifest = _manifest(
        f"{declarations}[scopes]\nweb = {earlier}\n", ("app/factorywager.toml", "project", f"[scopes]\nweb = {later}\n")
    )
    assert manifest.scopes == {"web": expected}


def test_an_undeclared_name_in_an_inherited_scope_array_is_reported() -> None:
    manifest, problems = _compiled(
        ("root.toml", "project", '[project]\nname = "p"\n[secrets]\nA = {}\n[scopes]\nweb = ["A", "X"]\n'),
        ("app.toml", "project", '[scopes]\nweb = { exclude = ["A"] }\n'),
    )
    assert manifest is None
    assert [(each.place.file, each.place.line, each.message) for each in problems] == [
        ("root.toml", 6, "X is not declared")
    ]


def test_a_local_manifest_can_change_sources_but_not_weaken_rules() -> None:
    base = (
        "factorywager.toml",
        "project",
        '[project]\nname = "p"\n[secrets.A]\npattern = "^a"\n[secrets.B]\ndeliver = "never"\n',
    )
    assert (
        _manifest(base, ("factorywager.local.toml", "local", '[secrets.A]\nchain = ["env"]\nname = "mine"\n'))
        .declarations["A"]
        .entry
        == "mine"
    )
    for text, place in (
        ('[secrets.A]\npattern = ".*"\n', "2:1"),
        ("[secrets.A]\nrequired = false\n", "2:1"),
        ("[secrets.A]\nabsent = true\n", "2:1"),
        ('[secrets.A]\ntype = "string"\n', "2:1"),
        ('[secrets.B]\ndeliver = "shell"\n', "2:1"),
        ("[secrets.A]\nprofile.default = { secret = false }\n", "2:21"),
    ):
        manifest, problems = _compiled(base, ("factorywager.local.toml", "local", text))
        assert manifest is None
        assert [str(problem.place) for problem in problems] == [f"factorywager.local.toml:{place}"]
        assert "a local manifest" in problems[0].message


def test_local_manifest_can_remove_an_optional_secret_with_absent_true() -> None:
    base: tuple[str, LayerRole, str] = ("f.toml", "project", '[project]\nname = "p"\n[secrets.A]\nrequired = false\n')
    assert not _manifest(base, ("factorywager.local.toml", "local", "[secrets.A]\nabsent = true\n")).declarations


def test_the_user_manifest_may_hold_only_sources_and_defaults() -> None:
    user: tuple[str, LayerRole, str] = (
        "~/factorywager.toml",
        "user",
        '[defaults]\nchain = ["mine"]\n[sources.mine]\nkind = "command"\ncommand = ["x"]\n',
    )
    manifest = _manifest(user, '[project]\nname = "p"\n[secrets.A]\n')
    assert manifest.declarations["A"].chain == [ChainItem("mine")]
    _, problems = _compiled(("u", "user", "[secrets.A]\n"), ("f", "project", '[project]\nname = "p"\n'))
    assert [str(problem) for problem in problems] == ["u:1:2: [secrets] is not allowed in your user-level manifest (only [defaults] and [sources] are allowed)"]  # fmt: skip


@pytest.mark.parametrize(
    ("text", "wanted"),
    [
        ("[project]\nname = 3\n", ["f.toml:2:1: name must be a string"]),
        ('[project]\nnmae = "p"\n', ["f.toml:2:1: unknown key 'nmae' in [project] (did you mean name?)"]),
        ('[secret.A]\n', ["f.toml:1:2: unknown key 'secret' (did you mean secrets?)"]),
        ('[secrets]\nA = "a-value-by-mistake"\n', ["f.toml:2:1: expected a table (never put secret values in the manifest)"]),
        ("[secrets.A-B]\n", ["f.toml:1:10: invalid variable name: use letters, digits and underscores"]),
        ('[secrets.A]\ntype = "itn"\n', ["f.toml:2:1: unknown type 'itn' (did you mean int?)"]),
        ('[secrets.A]\ntype = { int = { mni = 1 } }\n', ["f.toml:2:18: type int has no option 'mni' (did you mean min?)"]),
        ('[secrets.A]\ndeliver = "shel"\n', ["f.toml:2:1: deliver must be one of: shell, run, broker, get, never (did you mean shell?)"]),
        ('[secrets.A]\nrotate_after = "90 days"\n', ["f.toml:2:1: rotate_after must be a duration such as 12h, 90d or 6w"]),
        ('[secrets.A]\npattern = "("\n', ["f.toml:2:1: pattern must be a valid Python regular expression"]),
        ('[secrets.A]\nas = { mode = "rw" }\n', ['f.toml:2:8: mode must be a file mode in quotes, such as "0400"']),
        ('[secrets.A]\nrequired = "yes"\n', ["f.toml:2:1: required must be true, false or an array of profile names"]),
        ('[secrets.A]\nsecret = 1\nmin_length = true\n', ["f.toml:2:1: secret must be true or false", "f.toml:3:1: min_length must be an integer"]),
        ("a = \n", ["f.toml:1:5: invalid TOML: invalid value"]),
        ('a = "a-value\n', ["f.toml:1:13: invalid TOML: unclosed quote"]),
        ("a-value\n", ["f.toml:1:8: invalid TOML: expected '=' after a key in a key/value pair"]),
        ("[secrets.A]\n[secrets.A]\n", ["f.toml:2:11: invalid TOML: cannot declare this table twice"]),
    ],
)  # fmt: skip
def test_an_error_in_one_file_has_its_position(text: str, wanted: list[str]) -> None:
    assert _problems(text) == wanted


@pytest.mark.parametrize(
    ("text", "wanted"),
    [
        ('[secrets.A]\nchain = ["stroe"]\n', "4:1: unknown source 'stroe' (did you mean store?)"),
        ('[secrets.A]\ncompose = "${B}"\n', "4:1: A: compose refers to B, which is not declared"),
        ('[secrets.A]\ncompose = "$B"\n', "4:1: A: invalid compose template at character 1: expected ${NAME} or ${NAME|FILTER} after $; write $$ for a literal dollar sign"),
        ('[secrets.A]\ncompose = "${A}"\n', "4:1: A: compose has a circular reference through A"),
        ('[secrets.A]\ncompose = "x"\ndefault = "y"\n', "5:1: A cannot have both compose and default"),
        ('[secrets.A]\nfield = "prod/key"\n', "4:1: A: field must be a JSON pointer (for example, /prod/key)"),
        ('[secrets.A]\nmin_length = 3\nmax_length = 2\n', "5:1: A: max_length must not be less than min_length"),
        ('[secrets.A]\ngenerate = { kind = "rsa", length = 1024 }\n', "4:1: A: an RSA key must have at least 2,048 bits"),
        ('[secrets.A]\nline = 0\n', "4:1: A: line must be 1 or greater"),
        ('[sources]\nx = { kind = "file", auth = { identity = "AGE-KEY" } }\n', "4:31: identity must be SOURCE:NAME or an fw:// reference (never put secret values in the manifest)"),
        ('[sources]\nx = { kind = "file", auth = { identity = "x:key" } }\n', "4:31: identity cannot come from source x; use a store or the environment"),
        ('[secrets.A]\ngenerate = { length = 3 }\n', "4:1: A: generate is missing the key 'kind'"),
        ('[secrets.A]\ngenerate = { kind = "hex", in = ["dve"] }\n', "4:1: unknown profile 'dve'"),
        ('[secrets.A]\nrequired = ["prod"]\n', "4:1: unknown profile 'prod'"),
        ('[groups]\ng = { exactly_one = ["A"] }\n', "4:7: A is not declared"),
        ('[scopes]\nw = ["A"]\n', "4:1: A is not declared"),
        ('[commands]\nw = { run = ["x"], scope = "web" }\n', "4:20: unknown scope 'web'"),
        ('[commands]\nw = { run = [] }\n', "4:1: [commands.w] needs a command in the key 'run'"),
        ('[sources]\nx = { path = "y" }\n', "4:1: [sources.x] is missing the key 'kind'"),
        ('[profiles]\na = { inherits = ["b"] }\nb = { inherits = ["a"] }\n', "4:19: profiles a and b inherit from each other"),
        ('[profiles]\na = { inherits = ["b"] }\n', "4:19: unknown profile 'b'"),
    ],
)  # fmt: skip
def test_an_error_in_the_merged_manifest_has_its_position(text: str, wanted: str) -> None:
    assert f"f.toml:{wanted}" in _problems(f'[project]\nname = "p"\n{text}')


def test_all_mistakes_are_reported_at_once() -> None:
    assert len(_problems('[project]\nname = 1\n[secrets.A]\nx = 1\n[secrets.B]\ntype = "y"\nchain = []\n')) == 4


def test_a_manifest_that_requires_a_newer_version_is_rejected() -> None:
    assert _problems('[project]\nname = "p"\nrequires = ">=1.5"\n') == [
        "f.toml:3:1: this project requires FactoryWager >=1.5, but 1.4.0 is installed (upgrade FactoryWager)"
    ]


def test_requires_key_accepts_a_version_without_a_minor_number() -> None:
    assert _problems('[project]\nname = "p"\nrequires = ">=1"\n') == []


def test_unknown_keys_are_warnings_where_the_project_is_not_strict() -> None:
    manifest, problems = _compiled(("f.toml", "project", '[project]\nname = "p"\nstrict = false\nnew = 1\n'))
    assert manifest is not None
    assert [problem.is_warning for problem in problems] == [True]


@pytest.mark.parametrize(
    ("declared", "is_warning"), [('"new"', True), ('{ list = { of = "new" } }', True), ("1", False)]
)
def test_a_non_strict_manifest_warns_of_an_unknown_type_but_rejects_a_malformed_one(
    declared: str, is_warning: bool
) -> None:
    text = f'[project]\nname = "p"\nstrict = false\n[secrets]\nA = {{ type = {declared} }}\n'
    _, problems = _compiled(("f.toml", "project", text))
    assert [problem.is_warning for problem in problems] == [is_warning]


@pytest.mark.parametrize(
    ("rule", "right", "wrong"),
    [
        ("exactly_one", ["A"], [[], ["A", "B"]]),
        ("at_least_one", ["A", "B"], [[]]),
        ("at_most_one", [], [["A", "B"]]),
        ("all_or_none", ["A", "B", "C"], [["A"], ["B", "C"]]),
    ],
)
def test_find_violated_groups_enforces_each_group_rule(rule: str, right: list[str], wrong: list[list[str]]) -> None:
    manifest = _manifest(
        f'[project]\nname = "p"\n[secrets.A]\n[secrets.B]\n[secrets.C]\n[groups]\ng = {{ {rule} = ["A", "B", "C"] }}\n'
    )
    assert manifest.find_violated_groups(right) == []
    for present in wrong:
        assert len(manifest.find_violated_groups(present)) == 1
    assert manifest.find_violated_groups(["A"], visible=["A"]) == []


def test_json_schema_accepts_the_example_manifest_and_rejects_invalid_ones() -> None:
    validator = jsonschema.Draft202012Validator(build_manifest_schema())
    validator.check_schema(build_manifest_schema())
    assert list(validator.iter_errors(tomllib.loads(EXAMPLE))) == []
    for text in ('[project]\nnmae = "p"\n', '[secrets.A]\ntype = "itn"\n', '[secrets.A]\ndeliver = "x"\n', '[secrets]\nA = "x"\n',
                 '[secrets.A]\ntype = { int = { mni = 1 } }\n', '[secrets.A]\nrotate_after = "3"\n', '[secrets.A]\nchain = []\n'):  # fmt: skip
        assert list(validator.iter_errors(tomllib.loads(text))), text


def _mutated(text: str, chance: random.Random) -> bytes:
    """The example with a few edits: pieces dropped, doubled, moved, replaced by pieces of itself or by any byte."""
    raw = bytearray(text.encode())
    for _ in range(chance.randint(1, 4)):
        begin = chance.randrange(len(raw))
        end = min(len(raw), begin + chance.choice((1, 1, 3, 10, 60)))
        match chance.randrange(5):
            case 0:
                del raw[begin:end]
            case 1:
                raw[begin:begin] = raw[begin:end]
            case 2:
                other = chance.randrange(len(raw))
                raw[begin:end] = raw[other : other + end - begin]
            case 3:
                raw[begin : begin + 1] = bytes([chance.choice(b"\x00\xff\"'[]{}=.,#\n\r\\$|<>0aZ")])
            case 4:
                lines = raw.splitlines(keepends=True)
                chance.shuffle(lines)
                raw = bytearray(b"".join(lines))
    return bytes(raw)


def _survives(count: int) -> None:
    chance = random.Random(random.random())
    right = 0
    for _ in range(count):
        tree = parse_manifest(_mutated(EXAMPLE, chance), "f.toml")
        problems = [tree] if isinstance(tree, ManifestProblem) else []
        manifest = None
        if isinstance(tree, ManifestTree):
            manifest, problems = compile_files([ManifestLayer(tree)], (), _VERSION)
        if manifest is None:
            assert problems
            assert all(problem.place.line >= 1 and problem.place.column >= 1 for problem in problems)
        else:
            right += 1
            for each in manifest.declarations.values():
                assert each.delivery
                assert each.chain
    assert right < count


@pytest.mark.long
def test_a_fuzzed_manifest_compiles_or_fails_with_a_position() -> None:
    _survives(400)


@pytest.mark.long
@pytest.mark.timeout(1200)
def test_many_fuzzed_manifests_compile_or_fail_with_a_position() -> None:
    _survives(often(100_000))


def test_a_utf_16_file_gets_a_conversion_hint() -> None:
    found = parse_manifest("[project]\n".encode("utf-16"), "f.toml")
    assert isinstance(found, ManifestProblem)
    assert "found UTF-16" in str(found)
    assert ("Notepad" if os.name == "nt" else "iconv -f UTF-16 -t UTF-8") in str(found)


def test_a_misspelled_attribute_of_a_declaration_is_an_error() -> None:
    declaration = Declaration("A", {"rotate_after": "90d"})
    assert (declaration.rotate_after, declaration.expires) == ("90d", None)
    with pytest.raises(AttributeError, match="rotate_aftr"):
        _ = declaration.rotate_aftr


def test_every_optional_attribute_of_declaration_is_a_valid_manifest_key() -> None:
    names = {name for name, value in vars(Declaration).items() if isinstance(value, _OptionalKey)}
    assert names - SECRET.keys() == set()

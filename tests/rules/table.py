"""Checks that each command agrees with `fw run` in a list of situations (docs/rules.md)."""

import traceback
from contextlib import ExitStack

import pytest
from dotenv import dotenv_values

from .situations import (
    PASSWORD,
    TOKEN,
    EditedFile,
    FarSide,
    Profile,
    Protected,
    World,
    make_value,
    name_entry,
)
from .user import parse_environment


def read_delivered(world):
    """Return what an app gets: each variable, or else that of the reference on its line."""
    environment, found = parse_environment(world.user.fw("run -- env -0").text), {}
    assert make_value("stripe") not in environment.values()  # see `EditedFile`
    for name in world.values:
        line = dotenv_values(world.root / world.files.get(name, ".env"), interpolate=False).get(name, "")
        found[name] = environment.get(name) or environment.get(line[2:-1])
    return found


def check_run(world):
    assert read_delivered(world) == world.values
    assert world.user.fw("run -- printenv PORT").text == "3000\n"
    world.user.fw("check")


def check_get(world):
    assert {name: world.user.fw(f"get -n {name}").text for name in world.values} == world.values
    assert world.user.fw("get PORT").text == "3000\n"


def check_export(world):
    line = "export --secrets --format json"
    # A deployment's export inherits a secret only on request. What is forwarded was chosen on the near side.
    if Profile in world.situations and FarSide not in world.situations:
        assert world.values[PASSWORD] not in world.user.fw(f"{line} --profile production", status=(0, 3)).text
    exported = world.user.fw(line).json()
    assert {name: exported.get(name) for name in world.values} == world.values
    assert exported.get("STRIPE_KEY") == ("sk_test_dummy" if EditedFile in world.situations else None)


def check_list(world):
    assert set(map(name_entry, world.values)) <= {row["name"] for row in world.user.fw("list --json").json()}
    assert world.user.fw(f"list {PASSWORD} --json").json()


def check_status(world):
    status = world.user.fw("status --json").json()
    assert status["missing"] == []
    assert set(map(name_entry, world.values)) <= {each["name"] for each in status["found"]}, status


def check_ui(world):
    screen = world.user.show_ui()
    assert [name for name in world.values if name not in screen] == [], screen
    assert "missing" not in screen.lower()


def check_explain(world):
    for name in world.values:
        explained = world.user.fw(f"explain {name} --json").json()
        assert world.sources.get(name, world.store) in explained["source"], explained


def _plant_copies(world, situations):
    """Write a file for each value that `scan` must know without a prompt, and return their names."""
    values = {value: name for name, value in world.values.items()} | world.elsewhere
    is_locked = Protected in situations and FarSide not in situations
    names = []
    for number, value in enumerate(value for value, name in values.items() if not (is_locked and name == TOKEN)):
        names.append(f"planted-{number}.txt")
        (world.user.directory / names[-1]).write_text(f"note {value}\n")
    return names


def check_scan(world):
    planted = _plant_copies(world, world.situations)
    try:
        said = world.user.fw("scan .", status=20).output
        assert [name for name in planted if name not in said] == [], said
        assert "protected" in said or Protected not in world.situations or FarSide in world.situations
    finally:
        world.user.shell("rm planted-*")


def check_commit_hook(world):
    planted = _plant_copies(world, world.situations)
    try:
        world.user.fw("scan --install-hook")
        done = world.user.start("sh", "-c", "git add planted-* && git commit -m Leak")
        said = done.output
        assert done.status == 1, said
        assert [name for name in planted if name not in said] == [], said
    finally:
        world.user.shell("git reset -q; rm planted-*")
    world.user.shell("echo text > notes.txt; git add notes.txt; git commit -qm Notes")


def check_rotate(world):
    world.user.fw(f"rotate {TOKEN} --driver generated")
    rotated = read_delivered(world)[TOKEN]
    assert rotated != world.values[TOKEN]
    assert world.user.fw(f"get -n {TOKEN}").text == rotated
    world.user.fw(f"rotate {TOKEN} --undo")
    assert read_delivered(world) == world.values


def check_set(world):
    listed = world.user.fw(f"list {PASSWORD} --json").json()[0]
    for name, option in ((TOKEN, ""), (PASSWORD, f"--service {listed['service']}")):
        world.user.fw(f"set {name} {option}", stdin=make_value(f"set {name}"))
        world.values[name] = make_value(f"set {name}")
    assert read_delivered(world) == world.values


def check_delete(world):
    """Another place may have a value too, and then `delete` says so."""
    world.user.fw(f"set {PASSWORD}", stdin=make_value("deleted"))
    deleted = world.user.fw(f"delete {PASSWORD}")
    done = world.user.fw("run -- env", status=(0, 3))
    world.user.fw(f"set {PASSWORD}", stdin=world.values[PASSWORD])
    assert make_value("deleted") not in done.text, deleted
    assert done.status == 3 or "still has a value" in deleted.err, (deleted, done)


def check_protect(world):
    world.user.prepare_protection()
    secrets = {world.values[TOKEN], *(value for value, name in world.elsewhere.items() if name == TOKEN)}
    said = world.user.fw(f"protect {TOKEN}").output
    readable = [row for row in world.user.fw("list --all --show --json").json() if row["value"] in secrets]
    assert [row for row in readable if row["service"] not in said] == [], said
    assert not (world.root / "factorywager.team").exists() or "team" in said
    assert world.user.fw(f"get {TOKEN} --no-input", status=5).out == b""
    assert read_delivered(world) == world.values
    if Protected not in world.situations:
        world.user.fw(f"protect --undo {TOKEN}")
        assert world.user.fw(f"get -n {TOKEN} --no-input").text == world.values[TOKEN]


def check_push(world):
    """The host is a folder with a file for each secret."""
    host, names = world.folder / "host", [word for name in world.values for word in ("--only", name)]
    host.mkdir()
    profile = world.user.env.get("FACTORYWAGER_PROFILE", "default")
    world.user.fw("push command --profile", profile, *names, "--yes", "--", "tee", host / "{name}")
    assert {file.name: file.read_text() for file in host.iterdir()} == world.values
    world.user.fw("push --check")
    assert "old value" not in world.user.fw("status").err
    done = world.user.fw(f"set {PASSWORD}", stdin=make_value("not pushed"))
    assert f"still has the old value of {PASSWORD}" in done.err, done
    world.user.fw("push --check", status=20)
    world.user.fw(f"set {PASSWORD}", stdin=world.values[PASSWORD])
    world.user.fw("push --check")
    world.user.fw("push command --forget")


def check_integrate_undo(world):
    credentials = world.user.home / ".git-credentials"
    credentials.write_text(line := f"https://ada:{make_value('git')}@git.example.com\n")
    world.user.fw("integrate git")
    assert not credentials.exists() or make_value("git") not in credentials.read_text()
    world.user.fw("integrate git --undo")
    assert credentials.read_text() == line


def check_import_undo(world):
    world.user.directory = world.root
    done = world.user.fw("import --undo --all")
    written = {name: dotenv_values(world.root / world.files.get(name, ".env")).get(name) for name in world.values}
    if world.user.env.get("FACTORYWAGER_PROFILE"):
        written |= dotenv_values(world.root / ".env.production")
    assert written == world.values, done


READING = (check_run, check_get, check_export, check_list, check_status, check_ui, check_explain)
SCANNING = (check_scan, check_commit_hook)
CHANGING = (check_push, check_rotate, check_set, check_delete, check_protect, check_integrate_undo)

# Where a check cannot hold: the commands that must fail instead, and a word of their message.
REJECTED = {
    (FarSide, check_push): (f"push command --profile default --only {TOKEN} --yes -- tee {{name}}", "read-only"),
    (FarSide, check_rotate): (f"rotate {TOKEN} --driver generated", "read-only"),
    (FarSide, check_set): (f"set {TOKEN}", "read-only"),
    (FarSide, check_delete): (f"delete {TOKEN}", "read-only"),
    (FarSide, check_protect): (f"protect {TOKEN}", "read-only"),
    (FarSide, check_import_undo): ("import --undo --all", "read-only"),
}


def check_rejected(world, line, word):
    done = world.user.fw(line, stdin=make_value("rejected"), status=4)
    assert word in done.err, done
    assert read_delivered(world) == world.values


def check_table(situations, user, store, folder):
    failures = []
    with ExitStack() as cleanup:
        world = World(folder, user, store, cleanup)
        world.situations = situations
        world.build(situations)
        for check in (*READING, *SCANNING, *CHANGING, check_import_undo):
            rejected = next((REJECTED[each, check] for each in situations if (each, check) in REJECTED), None)
            try:
                check(world) if rejected is None else check_rejected(world, *rejected)
            except Exception:
                failures.append(f"--- {check.__name__}\n{traceback.format_exc(-1)}")
    if failures:
        pytest.fail("\n".join([" and ".join(each.__name__ for each in situations), *failures]), pytrace=False)

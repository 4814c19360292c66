"""What a sandboxed command writes outside its project is either kept or rejected."""

import sys
from pathlib import Path

import pytest

from harness.brokered import BrokerProject
from harness.repository import Repository

pytestmark = [pytest.mark.long, pytest.mark.skipif(sys.platform != "linux", reason="only Linux has bubblewrap")]


@pytest.fixture
def repository(shop: BrokerProject) -> Repository:
    return Repository(shop)


def _share(repository: Repository, path: str) -> None:
    repository.outside(f"""sed -i 's|^files = .*|files = ["{path}"]|' factorywager.toml""")
    repository.shop.fw("allow")


@pytest.mark.smoke
def test_sandbox_keeps_home_writes_in_a_private_copy_and_rejects_writes_to_system_folders(
    repository: Repository, tmp_path: Path
) -> None:
    done = repository.inside("""
mkdir -p ~/.cache/tool; echo cache > ~/.cache/tool/a; echo notes > ~/'my notes'; echo plan > ../plan; touch /tmp/scratch
for each in /new /etc/new /usr/new; do mkdir $each 2> /dev/null || echo rejected; done
""")
    assert done.out.split() == [b"rejected"] * 3
    assert done.err.count("exists only there") == 2
    assert ".cache" not in done.err
    assert not (tmp_path / "plan").exists()
    again = repository.inside("cat ~/.cache/tool/a ~/'my notes' ../plan; test ! -e /tmp/scratch")
    assert again.out == b"cache\nnotes\nplan\n"
    assert "exists only there" not in again.err
    repository.follow_advice(done.err)
    assert repository.outside("cat ~/'my notes' ../plan") == "notes\nplan\n"


def test_file_shared_with_the_sandbox_can_be_replaced_by_renaming(repository: Repository) -> None:
    file = repository.home / "state.json"
    file.write_text("old\n")
    _share(repository, "~/state.json")
    replace = "echo {} > ~/new; mv ~/new ~/state.json"
    assert "exists only there" not in repository.inside(replace.format("inside")).err
    assert file.read_text() == "inside\n"
    with repository.running(replace.format("conflict")) as process:
        repository.outside(replace.format("outside"))
        _, err = process.communicate("\n")
    repository.follow_advice(err)
    assert repository.outside("cat ~/state.json ~/state.json.sandbox") == "outside\nconflict\n"


def test_links_in_the_private_home_are_never_followed(repository: Repository) -> None:
    victim = repository.home / "victim"
    victim.mkdir()
    (victim / "file").write_text("made-up")
    repository.inside(f"ln -s {victim} ~/a; ln -s {victim} /tmp/b; ln -sf {victim}/file ~/.gitconfig")
    repository.outside("mkdir -p ~/a/shared; echo seen > ~/a/shared/file")
    _share(repository, "~/a/shared")
    assert repository.inside("cat ~/a/shared/file; cat ~/.gitconfig || true").out == b"seen\n"
    assert [(each.name, each.read_text()) for each in victim.iterdir()] == [("file", "made-up")]


def test_sandbox_does_not_overwrite_a_gitconfig_that_the_manifest_shares(repository: Repository) -> None:
    repository.inside("true")
    repository.outside("echo '# comment' >> ~/.gitconfig")
    _share(repository, "~/.gitconfig")
    assert repository.inside("cat ~/.gitconfig").text == repository.outside("cat ~/.gitconfig")
    assert "# comment" in repository.outside("cat ~/.gitconfig")

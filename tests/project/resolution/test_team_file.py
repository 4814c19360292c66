"""A project's team file is the one in its own checkout, whatever the current directory is."""

from factorywager.blocking import resolve
from harness.team import have_key


def test_the_library_reads_the_team_file_of_the_directory_that_it_is_given(command, monkeypatch, tmp_path_factory):
    have_key(command)
    (command.directory / ".env").write_text("API_TOKEN=Vx8Rm2Kq9TzLw4aa\n")
    for line in ("team init ada", "import --store team"):
        command.fw(line)
    monkeypatch.setenv("FACTORYWAGER_TEAM_IDENTITY_FILE", command.env["FACTORYWAGER_TEAM_IDENTITY_FILE"])
    monkeypatch.chdir(tmp_path_factory.mktemp("elsewhere"))
    assert resolve("API_TOKEN", directory=command.directory) == "Vx8Rm2Kq9TzLw4aa"


def test_get_db_reads_the_team_file_before_the_shared_service(command):
    have_key(command)
    command.fw("store-db other.example.com 5432 other - other", stdin="Zq81mmTTa0291")
    parts = {"HOST": "db.example.com", "PORT": "5432", "USER": "app", "PASSWORD": "Vx8Rm2Kq9TzLw4aa", "NAME": "shop"}
    (command.directory / ".env").write_text("".join(f"DATABASE_{name}={value}\n" for name, value in parts.items()))
    for line in ("team init ada", "import --store team"):
        command.fw(line)
    assert command.fw("get-db --url").out == b"postgresql://app:Vx8Rm2Kq9TzLw4aa@db.example.com:5432/shop\n"

"""Writes and imports a project with made-up secrets."""

PASSWORD = "Pw7Qx2Lm9RtZk4Vb8"
KEY = "k9Xw2Lq7Rt4Zm8Vb3Nc6Hd1"


def write(user, files):
    for name, text in files.items():
        (user.directory / name).parent.mkdir(parents=True, exist_ok=True)
        (user.directory / name).write_text(text)


def import_project(user, files, *words):
    user.directory = user.home / "shop"
    write(user, files)
    user.git("init -q")
    user.fw("import --yes", *words)
    return user

"""Find the calls in source code that load dotenv files."""

import os
import re
from collections.abc import Callable, Iterator, Mapping
from typing import Final

from factorywager.project.dotenv.syntax.loaders import LOADERS, UNKNOWN
from factorywager.project.survey.files import join_paths
from factorywager.project.survey.packages import read_package

from .bundlers import find_bundler_uses
from .dotenvx import identify_dotenvx
from .loader_results import find_tested_calls, has_only_secrets, list_result_caveats
from .paths import SourceFile, read_expression, strip_comments
from .tools import GODOTENV, NEST, NEXT, Tool, assume_tool
from .uses import Caveat, LoaderUse

MODE_FILES: Final = (".env", ".env.*")
STANDARD_FILES: Final = (
    ".env",
    ".env.local",
    *(f".env.{mode}{local}" for mode in ("development", "test", "production") for local in ("", ".local")),
)

# Each item is a loader and its files, and then the tool if it is not that loader itself.
_LoaderCalls = Iterator[tuple[str, tuple[str, ...]] | tuple[str, tuple[str, ...], Tool]]

# Each alternative is searched on its own: a pattern that begins with a literal is many times faster.
_PREFILTER_PATTERNS: Final = (
    re.compile(rb"\.env(?<![\w)\]?]\.env)(?!\w)"),
    re.compile(rb"\.env[\"'`](?<!process\.env.)"),
    re.compile(rb"otenv"),
    re.compile(rb"process\.env(?![.\[\w])"),
)
_PREFILTER_WORDS: Final[Mapping[str, tuple[bytes, ...]]] = {
    "node": (b"loadEnv", b"ConfigModule.forRoot", b"envDir", b"Bun.", b"bun:", b"EnvironmentPlugin"),
    "python": (b"import environ", b"read_env", b"decouple", b"BaseSettings", b"Dynaconf"),
    "go": (b"viper", b"gotenv"),
}
LANGUAGES: Final[Mapping[str, str]] = {
    **dict.fromkeys(("js", "cjs", "mjs", "jsx", "ts", "cts", "mts", "tsx", "sequelizerc"), "node"),
    **dict.fromkeys(("rb", "ru", "rake"), "ruby"),
    **dict.fromkeys(("java", "kt", "kts", "cs", "ex", "exs", "dart", "swift", "gradle"), "other"),
    **dict.fromkeys(("py", "ipynb"), "python"),
    "php": "php",
    "go": "go",
    "rs": "rust",
}

_OLD_ENV_SCHEMAS: Final = {"@fastify/env": r"\D?[1-5]\.", "env-schema": r"\D?[1-6]\."}
_FILE_CALLS: Final = (
    r"read(?:Text)?File(?:Sync)?|\b(?:f?open|file_get_contents|File\.(?:read\w*|foreach)|os\.(?:Open|ReadFile))"
)
WRITE_MODE: Final = r""", *(?:mode=)?["'][wa]b?["']"""
_IMPORTS_DOTENV: Final = r"(?im)^.{0,80}\b(?:import|require|use|using)\b.{0,80}dotenv"
# Options with which the file wins over the environment, in libraries for which `LOADERS` has no such variant.
_OVERRIDES: Final = (
    r"read_env\(.*overwrite=True|\.Over[lL]oad\(|create\w*Mutable\(|Dotenv\.over|->overload\(|dotenv_override\("
)
OVERRIDDEN: Final = Caveat(
    "{evidence} lets {file} override the environment, but variables that you set will now override its secrets",
    "precedence",
)
_UNEXPANDED: Final = Caveat(
    "{evidence} lets {file} override the environment, and does not expand references; load it without overriding",
    "obstacle",
    reference_pattern=".",
)


def may_load_dotenv(language: str, raw: bytes) -> bool:
    """A quick test that rules out most files."""
    if b"env" in raw and any(hint.search(raw) for hint in _PREFILTER_PATTERNS):
        return True
    return any(word in raw for word in _PREFILTER_WORDS.get(language, ()))


def find_code_uses(language: str, source: SourceFile) -> list[LoaderUse]:
    """The loaders that a source file calls.  A use without paths is a library that is imported but loads no file."""
    calls = _FINDERS[language](source)
    uses = [LoaderUse(call[0], source.path, call[1], tool=call[2] if len(call) == 3 else None) for call in calls]
    uses += [*_list_override_caveats(language, source, uses), *list_result_caveats(source, uses)]

    if any(use.paths for use in uses):
        # Code may read the file as text besides. In dotenv.parse(readFileSync(".env")), it does so for the loader.
        if not source.contains(r"(?i)parse(?:Env)?\(|stream="):
            uses.append(LoaderUse(UNKNOWN, source.path, _locate_text_reads(source)))
    elif language == "node" and source.contains(r"""\bBun\.\w|from ["']bun[:"']"""):
        # Bun loads the files without any call.
        uses.append(LoaderUse("bun", source.path, join_paths(source.project, STANDARD_FILES), is_guess=True))
    elif not uses and not is_test_file(source.path) and source.contains(_IMPORTS_DOTENV):
        # The code imports a dotenv library, but none of its calls was recognized.
        uses.append(LoaderUse(_guess_loader(language, source), source.path, source.locate_argument(""), is_guess=True))

    if language == "node":
        uses += find_bundler_uses(source)
    return uses


def _list_override_caveats(language: str, source: SourceFile, uses: list[LoaderUse]) -> list[LoaderUse]:
    """Return copies of the uses, with caveats, if an option lets the file win over the environment.

    A loader such as ``dotenv-override`` needs none, because `LOADERS` says that it overrides.
    """
    if language == "node":
        if not source.contains(r"\bover(?:load|ride): *true"):
            return []
        return [use._replace(caveat=OVERRIDDEN) for use in uses if LOADERS[use.loader].syntax == "dotenvx"]

    if not source.contains(_OVERRIDES):
        return []
    affected = [use for use in uses if not LOADERS[use.loader].overrides]
    overridden = [use._replace(caveat=OVERRIDDEN) for use in affected]
    unexpanded = [use._replace(caveat=_UNEXPANDED) for use in affected if not LOADERS[use.loader].expands]
    return overridden + unexpanded


def _locate_text_reads(source: SourceFile) -> tuple[str, ...]:
    """Return the files of calls such as ``open(".env")`` and ``Path(".env").read_text()``."""
    expressions = [call for call in source.find_calls(_FILE_CALLS) if not re.search(WRITE_MODE, call)]
    expressions += re.findall(r"(?m)^(.{0,200})\.read_text\(", source.text)
    return tuple(path for expression in expressions for path in source.locate_named(expression))


def _guess_loader(language: str, source: SourceFile) -> str:
    """Return the language's usual loader if the imported module is named just ``dotenv``."""
    if not source.contains(r"""(?:from|import|require)[ (]+["']?dotenv["'\s]"""):
        return UNKNOWN
    return {"node": "dotenv", "python": "python-dotenv", "ruby": "ruby-dotenv"}.get(language, UNKNOWN)


def is_test_file(path: str) -> bool:
    """Whether a file holds tests, which usually make dotenv files of their own."""
    return re.search(r"[._](?:test|spec)\.\w+$|^test_|Test\.\w+$", os.path.basename(path)) is not None


def _read_option(arguments: str, name: str) -> str | None:
    """The value of a keyword argument or an object's key; for JavaScript's ``{ path }``, the name itself."""
    if option := re.search(rf"\b(?:{name})[\"']?\s*[:=]\s*", arguments):
        return read_expression(arguments, option.end(), ",")
    option = re.search(rf"[{{,]\s*({name})\s*[,}}]", arguments)
    return option[1] if option else None


def _is_on(arguments: str, name: str) -> bool:
    return (_read_option(arguments, name) or "false").strip() not in ("false", "False")


def _locate_option(source: SourceFile, arguments: str, name: str) -> tuple[str, ...]:
    value = _read_option(arguments, name)
    if value is None and re.fullmatch(r"\w+", arguments.strip()):
        value = arguments
    return source.locate_default(".env") if value is None else source.locate_argument(value)


def _find_bindings(source: SourceFile, module: str, function: str) -> str | None:
    """A pattern for the calls of a module's function, under any name; ``None`` if the module is not imported."""
    quoted = rf"""["'](?:npm:|[^"'\n]{{0,200}}node_modules/)?(?:{module})["']"""
    if not source.contains(rf"(?:from|import|require)\s*\(?\s*{quoted}"):
        return None
    names = [rf"{quoted}\s*\)+\s*\.(?:default\.)?(?:{function})", rf"(?i:dotenv\w*)\.(?:{function})"]
    binding = (
        r"\b(?:import|const|let|var)\s+((?:[\w$*, ]|\{[^{}]{0,300}\}){1,80}?)\s*(?:from|=\s*(?:await\s+)?\w+\()\s*"
    )
    for bound in re.findall(binding + quoted, source.text):
        names += [rf"\b{re.escape(name)}\.(?:{function})" for name in re.findall(r"[\w$]+", bound)]
        for exported_name, alias in re.findall(rf"\b({function})\b(?:\s*(?:as|:)\s*(\w+))?", bound):
            names.append(rf"(?<![\w.]){alias or exported_name}")
    return "|".join(names)


def _find_node(source: SourceFile) -> _LoaderCalls:
    yield from _find_node_dotenv(source)

    for arguments in _find_module_calls(source, "@dotenvx/dotenvx", "config"):
        loader = identify_dotenvx(source.project, arguments)
        if "convention" in arguments:  # config({ convention: "nextjs" })
            yield loader, source.locate_default(*MODE_FILES)
        else:
            yield loader, _locate_option(source, arguments, "path")
    for arguments in _find_module_calls(source, "@dotenvx/dotenvx", "parse"):
        yield identify_dotenvx(source.project, arguments), source.locate_named(arguments)

    # The `path` of dotenv-flow is a folder.
    for arguments in _find_module_calls(source, "dotenv-flow", "config"):
        yield "dotenv-flow", _locate_all(source, _read_option(arguments, "path") or "", MODE_FILES)

    yield from _find_node_builtins(source)
    yield from _find_node_frameworks(source)


def _find_module_calls(source: SourceFile, module: str, function: str) -> Iterator[str]:
    """Yield the arguments of each call of a function, if its module is imported."""
    if calls := _find_bindings(source, module, function):
        yield from source.find_calls(calls)


def _find_node_dotenv(source: SourceFile) -> _LoaderCalls:
    """Yield the imports that load a file by themselves, and the calls of dotenv and of wrappers such as dotenv-safe."""
    expands = source.contains(r"""["']dotenv-expand["']""")
    config_loader = "dotenv-expand" if expands else "dotenv"
    parse_loader = "dotenv-expand" if expands else "dotenv-parse"

    # `import "dotenv/config"` needs no call.
    for module in re.findall(r"""["'](@dotenvx/dotenvx|dotenv(?:-\w+)?)/(?:config|load)(?:\.js)?["']""", source.text):
        if module == "dotenv-flow":
            yield "dotenv-flow", source.locate_default(*MODE_FILES)
        elif module == "@dotenvx/dotenvx":
            yield identify_dotenvx(source.project), source.locate_default(".env")
        else:
            loader = module if module == "dotenv-expand" else config_loader
            yield loader, source.locate_default(".env")

    family = "dotenv(?:-safe|-defaults|-extended)?"
    for arguments in _find_module_calls(source, family, "config|configDotenv|load"):
        # With config({ processEnv: values }) or config().parsed, the code does not take the values from process.env.
        uses_parsed = not expands and source.contains(r"\.parsed\b|\{ *parsed\b")
        if _read_option(arguments, "processEnv") or uses_parsed or _needs_lines_for_extended(source):
            loader = parse_loader
        elif _is_on(arguments, "override"):
            loader = "dotenv-override"
        else:
            loader = config_loader
        yield loader, _locate_option(source, arguments, "path")

    # If the text for parse() cannot be traced to a file, every dotenv file that the code names counts.
    for arguments in _find_module_calls(source, family, "parse"):
        yield parse_loader, source.locate_named(arguments) or source.locate_named(source.text, 0)


def _needs_lines_for_extended(source: SourceFile) -> bool:
    """Whether code uses the result of dotenv-extended, or has it checked. That result has only the file's lines."""
    if "dotenv-extended" not in source.text or _is_on(source.text, "includeProcessEnv"):
        return False
    uses_result = source.contains(r"(?:=|\breturn|\bdefault) *[\w.()'\"-]*\b(?:load|config)\(")
    return uses_result or source.contains(r"\berrorOn(?:Missing|Regex): *true")


def _find_node_builtins(source: SourceFile) -> _LoaderCalls:
    """Yield the calls of ``process.loadEnvFile`` and ``util.parseEnv``, but not of other functions with those names."""
    for arguments in source.find_calls(r"\bloadEnvFile"):
        if source.contains(r"process\.loadEnvFile|[\"'](?:node:)?process[\"']"):
            paths = source.locate_argument(arguments) if arguments.strip() else source.locate_default(".env")
            yield "node", paths
    if source.contains(r"\bparseEnv\(") and source.contains(r"[\"'](?:node:)?util[\"']"):
        yield "dotenv-parse", source.locate_named(source.text, 0)


def _find_node_frameworks(source: SourceFile) -> _LoaderCalls:
    # NestJS loads its `envFilePath` with dotenv, unless `ignoreEnvFile` is always true.
    for arguments in source.find_calls(r"ConfigModule\.forRoot"):
        loader = "dotenv-expand" if _is_on(arguments, "expandVariables") else "dotenv"
        ignores_file = (_read_option(arguments, "ignoreEnvFile") or "").strip() == "true"
        paths = () if ignores_file else _locate_option(source, arguments, "envFilePath")
        yield loader, paths, NEST
        if _is_on(arguments, "override"):
            yield "dotenv-override", paths, NEST
        # It then validates only the file's lines, and a comment is none.
        if re.search(r"\bvalidatePredefined: *false|\bignoreEnvVars: *true", arguments):
            yield "dotenv-parse", paths, NEST

    # Next.js takes the folder as the first argument: loadEnvConfig(folder, isDev).
    if "@next/env" in source.text:
        for arguments in source.find_calls("loadEnvConfig"):
            yield "next", _locate_all(source, read_expression(arguments, 0, ","), STANDARD_FILES), NEXT

    # Vite takes it as the second argument, loadEnv(mode, folder), or as the option `envDir`.
    if source.contains(r"[\"'](?:vite|vitest/config|astro/config)[\"']") or "vite.config" in source.path:
        for arguments in source.find_calls(r"\bloadEnv"):
            folder = read_expression(arguments.partition(",")[2], 0, ",")
            yield "vite", _locate_all(source, folder, MODE_FILES)
        if env_dir := _read_option(source.text, "envDir"):
            yield "vite", _locate_all(source, env_dir, MODE_FILES)

    # Fastify loads a file only with the option `dotenv`.
    if source.contains(r"[\"'](?:@fastify/env|env-schema)[\"']") and _is_on(source.text, "dotenv"):
        expanding = "dotenv-cli" if _has_dotenv_expand(source) else "fastify-env"
        loader = expanding if _is_on(source.text, "expandEnv") else "dotenv"
        yield loader, source.locate_argument(""), Tool("@fastify/env")

    # Without `systemvars`, dotenv-webpack ignores the environment.
    if source.contains(r"[\"']dotenv-webpack[\"']"):
        loader = "dotenv" if _is_on(source.text, "systemvars") else "dotenv-parse"
        yield loader, source.locate_argument(""), Tool("dotenv-webpack")


def _has_dotenv_expand(source: SourceFile) -> bool:
    """Whether the project's @fastify/env expands the whole environment, as dotenv-cli does.

    A newer one has no escape for ``$``, and builds a value from a reference only with the preload.
    """
    versions = read_package(source.project).dependencies
    return any(re.match(pattern, versions.get(name, "")) for name, pattern in _OLD_ENV_SCHEMAS.items())


def _locate_all(source: SourceFile, folder: str, names: tuple[str, ...]) -> tuple[str, ...]:
    return join_paths(os.path.dirname(source.locate_in(folder, ".env*")[0]), names)


def _locate_python(source: SourceFile, arguments: str, default: tuple[str, ...]) -> tuple[str, ...]:
    if call := re.search(r"find_dotenv\((?:\s*(?:filename=)?[\"']([\w.-]+))?", arguments):
        return source.survey.find_upward(source.folder, call[1] or ".env")
    first = re.sub(r"\b(?:verbose|override|overwrite|encoding|interpolate|recurse)\s*=[^,]*,?", "", arguments)
    if first.strip() and "find_dotenv(" in source.text:
        return source.locate_named(first) or default
    return source.locate_argument(first) if first.strip() else default


def _find_python(source: SourceFile) -> _LoaderCalls:
    upward = source.survey.find_upward(source.folder)
    if source.contains(r"\b(?:from|import) +(?:\w+, *)*dotenv\b"):
        yield from _find_python_dotenv(source, upward)
    for arguments in source.find_after(r"(?m)^%dotenv\b", "\n"):  # IPython's magic command
        loader = "python-dotenv-override" if re.search(r" (?:-o|--override)\b", arguments) else "python-dotenv"
        yield loader, source.survey.find_upward(source.folder, [".env", *re.findall(r" (\S*\.env\S*)", arguments)][-1])
    yield from _find_python_settings(source)


def _find_python_dotenv(source: SourceFile, upward: tuple[str, ...]) -> _LoaderCalls:
    loads = _add_aliases(source, "load_dotenv|read_dotenv")
    for arguments in source.find_calls(rf"\b(?:{loads})"):
        loader = "python-dotenv-override" if _is_on(arguments, "override") else "python-dotenv"
        yield UNKNOWN if "interpolate=False" in arguments else loader, _locate_python(source, arguments, upward)

    # load_dotenv() returns False for a file that has only comments, so the secrets of such a file need references.
    for arguments in find_tested_calls(source, loads):
        paths = tuple(path for path in _locate_python(source, arguments, upward) if has_only_secrets(source, path))
        if paths and "interpolate=False" not in arguments:
            yield "dotenv-values", paths

    # Other libraries have a get_key too, so it counts only if it comes from dotenv.
    modules = _add_aliases(source, "dotenv")
    readers = [_add_aliases(source, "dotenv_values"), rf"(?:{modules})\.get_key"]
    if source.contains(r"\bfrom dotenv(?:\.main)? import (?:\*|(?:\([^)]*|.*)\bget_key\b)"):
        readers.append(rf"(?<!\.)(?:{_add_aliases(source, 'get_key')})")
    for arguments in source.find_calls(rf"\b(?:{'|'.join(readers)})"):
        yield "dotenv-values", _locate_python(source, arguments, upward)


def _add_aliases(source: SourceFile, names: str) -> str:
    """Return a pattern for these Python names, and for those under which the code imports them."""
    return "|".join([names, *re.findall(rf"\b(?:{names}) as (\w+)", source.text)])


def _find_python_settings(source: SourceFile) -> _LoaderCalls:
    upward = source.survey.find_upward(source.folder)
    if source.contains(r"BaseSettings|SettingsConfigDict|\b_env_file\b"):
        yield "pydantic-settings", ()
        # With extra="allow", a variable without a field comes only from its line, and not from the environment.
        allows_extra = source.contains(r"""\bextra["']?\s*[:=]\s*(?:["']|Extra\.)allow\b""")
        for value in source.find_after(r"""(?<![a-z])env_file["']?(?:: *[\w |]+(?==))? *[:=]\s*+(?!None)""", ",\n"):
            paths = _locate_python(source, value, upward)
            yield "pydantic-settings", paths
            if allows_extra:
                yield "dotenv-values", paths, Tool("pydantic-settings")

    environs = source.contains(r"\b(?:from|import) environs\b")
    if source.contains(r"(?m)^[ \t]*(?:from environ import|import (?:\w+, *)*environ\b)"):
        yield "django-environ", ()
    for arguments in source.find_calls(r"\.read_env"):
        if environs:
            loader = "python-dotenv-override" if _is_on(arguments, "override") else "python-dotenv"
            yield loader, _locate_python(source, arguments, upward)
        else:
            yield (
                "django-environ",
                _locate_python(
                    source, arguments, source.survey.find_first([source.folder, *source.working_folders], ".env")
                ),
            )

    if source.contains(r"\b(?:from|import) decouple\b"):
        named = [path for call in source.find_calls("RepositoryEnv") for path in source.locate_argument(call)]
        yield "python-decouple", tuple(named) or upward
    if "starlette.config" in source.text:
        for arguments in filter(None, source.find_calls(r"(?<!class )\bConfig")):
            yield "starlette", source.locate_argument(arguments)
    yield from _find_dynaconf(source)


def _find_dynaconf(source: SourceFile) -> _LoaderCalls:
    """Dynaconf looks in each folder and in its ``config``. Its extensions for Django and Flask need no option."""
    if "Dynaconf" not in source.text:
        return
    option = _read_option(source.text, "load_dotenv")
    is_extension = option is None and source.contains(r"\b(?:Django|Flask)Dynaconf\(")
    if not (is_extension or _is_on(source.text, "load_dotenv")):
        return

    parents = source.survey.list_parents(source.folder)
    folders = [folder for parent in parents for folder in join_paths(parent, (".", "config"))]
    paths = source.survey.find_first(folders, ".env") + source.locate_named(
        _read_option(source.text, "dotenv_path") or ""
    )
    loader = "python-dotenv-override" if _is_on(source.text, "dotenv_override") else "python-dotenv"
    yield loader, paths, Tool("Dynaconf")


def _find_php(source: SourceFile) -> _LoaderCalls:
    if "Symfony\\Component\\Dotenv" in source.text:
        # Unlike load(), these also take the files whose names continue the given one, such as .env.local.
        for arguments in source.find_calls("->(?:bootEnv|loadEnv)"):
            yield "symfony", tuple(path + end for path in source.locate_argument(arguments) for end in ("", ".*"))
        for arguments in source.find_calls("->(?:load|overload)"):
            yield "symfony", source.locate_argument(arguments)
    else:
        for arguments in source.find_calls(r"Dotenv::create\w*|new \\?(?:Dotenv\\)?Dotenv"):
            yield "phpdotenv", _locate_phpdotenv(source, arguments)


def _locate_phpdotenv(source: SourceFile, arguments: str) -> tuple[str, ...]:
    """Return the files of a call such as ``Dotenv::createImmutable($folder, $names)``."""
    # In create($repository, $folder, $names), the folder comes second.
    first = read_expression(arguments, 0, ",")
    has_repository = re.search(r"(?i)repo|Builder", first) is not None and "," in arguments[len(first) :]
    folder = read_expression(arguments, len(first) + 1, ",") if has_repository else first

    after_folder = arguments.partition(folder or ",")[2]
    names = [os.path.basename(path) for path in source.locate_named(after_folder)]
    # The default, .env, also counts beside names from a variable, whose list may depend on a condition, as in Bedrock.
    if not names or ".env" not in after_folder:
        names = list(dict.fromkeys([*names, ".env"]))
    return tuple(path for name in names for path in source.locate_in(folder, name))


def _find_ruby(source: SourceFile) -> _LoaderCalls:
    if source.contains(r"""["']dotenv/(?:load|tasks)["']"""):
        yield "ruby-dotenv", source.locate_default(".env")
    # `parse`, like godotenv's `Read`, only returns what the file has.
    for loader, calls in (("ruby-dotenv", "load|overload|overwrite"), (UNKNOWN, "parse")):
        for arguments in source.find_after(rf"Dotenv\.(?:{calls})\b!?", "\n"):
            yield loader, source.locate_argument(arguments) if arguments.strip("() ") else source.locate_default(".env")


def lets_environment_override_viper(go_source: str) -> bool:
    """Whether Go code has Viper prefer each variable to the line of the same name in its file."""
    code = strip_comments(go_source)
    return ".AutomaticEnv(" in code and ".SetEnvPrefix(" not in code


def _find_go(source: SourceFile) -> _LoaderCalls:
    if "godotenv/autoload" in source.text:
        yield "godotenv", source.locate_default(".env"), GODOTENV
    loads = "(?:Load|Over[lL]oad)"
    for loader, calls, tool in (
        ("godotenv", f"godotenv.{loads}", GODOTENV),
        ("viper-env", f"gotenv.{loads}", assume_tool("gotenv")),
        (UNKNOWN, "go(?:do)?tenv.Read", Tool(LOADERS[UNKNOWN].title)),
    ):
        for arguments in source.find_calls(rf"\b{calls}"):
            yield loader, (source.locate_argument(arguments) if arguments else source.locate_default(".env")), tool

    if "spf13/viper" in source.text:
        # Unmarshal sees only the keys that the file has, and with a prefix Viper looks for other variables.
        needs_file = source.contains(r"(?<!json)(?<!yaml)\.Unmarshal(?:Exact)?\(|\.SetEnvPrefix\(")
        yield "viper" if needs_file else "viper-env", ()
        loader = "viper-env" if source.contains(r"\.AutomaticEnv\(") else "viper"
        for arguments in source.find_calls(r"\.SetConfigFile"):
            yield loader, source.locate_named(arguments) or source.locate_named(source.text, 0)
        for stem in re.findall(r'\.SetConfigName\("([\w.-]*)"\)', source.text):
            name = stem if ".env" in stem else f"{stem}.env"
            for folder in list(source.find_calls(r"\.AddConfigPath")) or [""]:
                yield loader, source.locate_in(folder, name)


def _find_rust(source: SourceFile) -> _LoaderCalls:
    if source.contains(r"\bdotenvy?(?:::|\(\))"):
        if source.contains(r"\bdotenv(?:_override|_iter)?\(\)"):
            yield "dotenvy", source.survey.find_upward(source.project)
        for arguments in source.find_calls(r"\bfrom_(?:filename|path)\w*"):
            yield "dotenvy", source.locate_named(arguments)


_FINDERS: Final[Mapping[str, Callable[[SourceFile], _LoaderCalls]]] = {
    "node": _find_node,
    "python": _find_python,
    "php": _find_php,
    "ruby": _find_ruby,
    "go": _find_go,
    "rust": _find_rust,
    "other": lambda source: iter(()),
}

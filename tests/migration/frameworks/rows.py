"""A small project for each tool, as its manual describes one. Each command prints the variables that the app gets."""

import json
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from harness.loader_apps import APPS
from harness.loaders import PROBES, Probe

from .cases import BASE, CASES, NAMES


class Row(NamedTuple):
    """One tool.

    Attributes:
        files: the project, without its dotenv files.
        commands: lines that may start with ``NAME=VALUE``. `fw run` goes in place of ``{fw}``, or else first.
        base: the name of its main dotenv file.
        root_files: what the root of a workspace needs besides.
        cases: those that have the files which its commands name.
    """

    files: Mapping[str, str]
    commands: Sequence[str | Probe]
    base: str = BASE
    root_files: Mapping[str, str] = {}
    cases: Sequence[str] = tuple(CASES)


_LIST = json.dumps(NAMES)
_SHOW = (
    "const show = (read) => { console.log('\\nPROBE:' + JSON.stringify(Object.fromEntries("
    f"{_LIST}.map((name) => [name, read(name) ?? null])))); process.exit(0); }};\n"
)
_SHOW_AND_GO_ON = _SHOW.replace("process.exit(0);", "")
_PRINT = _SHOW + "show((name) => process.env[name]);\n"
_INLINED = "{" + ", ".join(f"{name}: process.env.{name}" for name in NAMES) + "}"
_VITE = "{ envPrefix: 'SHOP_', plugins: [{ name: 'show', configResolved: ({ env }) => show((name) => env[name]) }] }"
_PYTHON_PRINT = f"print('\\nPROBE:' + json.dumps({{name: os.environ.get(name) for name in {_LIST}}}))\n"
_PHP_PRINT = (
    f'$names = {_LIST};\necho "\\nPROBE:", json_encode(array_combine($names, array_map("env", $names))), "\\n";'
)
_RUBY_PRINT = f'puts "\\nPROBE:" + JSON.generate({_LIST}.to_h {{ |name| [name, %s[name]] }})\n'


def _list_modes(command: str, variable: str = "NODE_ENV") -> tuple[str, ...]:
    return f"{variable}=development {command}", f"{variable}=test {command}"


def _node(packages: str, files: Mapping[str, str], *commands: str, version: str = "*", **keys: object) -> Row:
    package = {"name": "shop", "version": "1.0.0", "dependencies": dict.fromkeys(packages.split(), version), **keys}
    return Row({"package.json": json.dumps(package), **files}, commands or ["node app.cjs"])


def _script(packages: str, code: str, version: str = "*") -> Row:
    """An app that calls a library, also as its tests would."""
    return _node(packages, {"app.mjs": _SHOW + code}, *_list_modes("node app.mjs"), version=version)


def _nest(options: str) -> Row:
    code = f"""
import "reflect-metadata";
import {{ Module }} from "@nestjs/common";
import {{ ConfigModule, ConfigService }} from "@nestjs/config";
import {{ NestFactory }} from "@nestjs/core";
class App {{}}
Module({{ imports: [ConfigModule.forRoot({{ {options} }})] }})(App);
const config = (await NestFactory.createApplicationContext(App)).get(ConfigService);
show((name) => config.get(name));
"""
    return _script("@nestjs/config", code)


def _fastify_env(module: str, version: str, options: str) -> Row:
    properties = json.dumps({name: {"type": "string"} for name in NAMES})
    code = f"""
import Fastify from "fastify";
import env from "{module}";
const published = "@fastify/env";
const app = Fastify();
await app.register(env, {{ schema: {{ type: "object", properties: {properties} }}, dotenv: true, {options} }});
show((name) => app.config[name]);
"""
    return _script("@fastify/env", code, version)


def _babel(source: str, options: str = "{}") -> Row:
    """The lock has Babel 7, because react-native-dotenv 5 fails on ``process.env.NAME`` with Babel 8."""
    config = f"module.exports = {{ plugins: [['module:react-native-dotenv', {options}]] }};\n"
    code = (
        f"const {{ code }} = require('@babel/core').transformFileSync('source.js');\n{_SHOW}"
        "const values = new Function('process', code + '; return values')({ env: {} });\n"
        "show((name) => values[name]);\n"
    )
    files = {"babel.config.js": config, "source.js": source, "app.cjs": code}
    return _node("react-native-dotenv", files, *_list_modes("node app.cjs"))


def _parcel(files: Mapping[str, str]) -> Row:
    source = f"{_SHOW_AND_GO_ON}const values = {_INLINED};\nshow((name) => values[name]);\n"
    build = 'parcel build a.js --no-optimize --no-cache && env -i "$(command -v node)" dist/a.js'
    return _node("parcel", {"a.js": source, "build.sh": build, **files}, *_list_modes("PARCEL_WORKERS=0 sh build.sh"))


def _python(requirement: str, code: str, *commands: str, **files: str) -> Row:
    return Row({"requirements.txt": f"{requirement}\n", "app.py": f"import json, os\n{code}", **files}, commands)


def _dynaconf(options: str) -> Row:
    code = f"from dynaconf import Dynaconf\nsettings = Dynaconf(envvar_prefix='SHOP', load_dotenv=True, {options})\n"
    show = _PYTHON_PRINT.replace("os.environ.get(name)", "settings.get(name.removeprefix('SHOP_'))")
    return _python("dynaconf", code + show, "python app.py")


def _deno(options: str) -> Row:
    command = f"deno run --allow-env {options} main.js"
    files = {"deno.json": json.dumps({"tasks": {"dev": command}}), "main.js": _SHOW + "show(Deno.env.get);"}
    return Row(files, [command, "deno task dev"])


def _laravel(package: str, code: str) -> Row:
    files = {"composer.json": json.dumps({"require": {package: "*"}}), "artisan": f"<?php\n{code}\n{_PHP_PRINT}"}
    return Row(files, ["php artisan", "APP_ENV=test php artisan"])


def _reuse(name: str) -> Row:
    """A loader that tests/migration/loaders runs too."""
    return Row(APPS[name].files, [APPS[name].probe])


def _run_with(files: Mapping[str, str], *commands: str) -> Row:
    return Row({**files, "print.cjs": _PRINT}, commands)


_NITRO = {"nitro.config.mjs": f"{_SHOW}export default {{ hooks: {{}}, modules: [() => show((n) => process.env[n])] }};"}
NX_TARGETS = {name: {"command": "node print.cjs", "options": {"cwd": "{projectRoot}"}} for name in ("serve", "test")}
NX = "NX_DAEMON=false NX_ISOLATE_PLUGINS=false NO_COLOR=1 nx"
_PRISMA = "PRISMA_SCHEMA_ENGINE_BINARY=/bin/true PRISMA_QUERY_ENGINE_LIBRARY=/bin/true prisma db seed"
_GATSBY_NODE = f"""{_SHOW}
exports.onCreateWebpackConfig = ({{ getConfig }}) => {{
  const values = getConfig().plugins.find((plugin) => plugin?.definitions?.["process.env.BUILD_STAGE"]).definitions;
  show((name) => JSON.parse(values["process.env." + name] ?? "null"));
}};
"""
_SVELTEKIT = {
    "vite.config.js": """
import { sveltekit } from "@sveltejs/kit/vite";
const configureServer = (server) => void server.httpServer.on("listening", () => server.ssrLoadModule("/src/show.js"));
export default { plugins: [sveltekit(), { name: "show", configureServer }] };
""",
    "src/app.html": "%sveltekit.head% %sveltekit.body%",
    "src/env.js": "import { defineEnvVars } from '@sveltejs/kit/env';\nconst optional = { schema: (value) => value };\n"
    f"export const variables = defineEnvVars(Object.fromEntries({_LIST}.map((name) => [name, optional])));",
    "src/show.js": f"import * as env from '$app/env/private';\n{_SHOW}show((name) => env[name]);",
}
_RAILS = f"""
require "json"
require "rails"
require "dotenv-rails"
class Shop < Rails::Application; end
{_RUBY_PRINT % "ENV"}"""
_REACT_NATIVE_CONFIG = f"""
require "json"
require ARGV[0] + "/react-native-config/ios/ReactNativeConfig/ReadDotEnv"
values, = read_dot_env(Dir.pwd)
{_RUBY_PRINT % "values"}"""

_NODE_FRAMEWORKS = {
    "next": _node("next", {"next.config.js": _PRINT}, "next build", "NODE_ENV=test next build"),
    "expo": _node("expo", {"app.config.js": _PRINT}, *_list_modes("expo config")),
    "react-scripts": _node(
        "react-scripts", {"app.cjs": f"require('react-scripts/config/env');\n{_PRINT}"}, *_list_modes("node app.cjs")
    ),
    "parcel": _parcel({"yarn.lock": ""}),
    "vite": _node("vite", {"vite.config.mjs": f"{_SHOW}export default {_VITE};"}, "vite", "vite --mode test"),
    "vite-plus": _node(
        "vite-plus", {"vite.config.mjs": f"{_SHOW}export default {_VITE};"}, "vp dev", "vp dev --mode test"
    ),
    "vitest": _node(
        "vitest",
        {
            "vitest.config.mjs": "export default { envPrefix: 'SHOP_' };",
            "a.test.js": _SHOW_AND_GO_ON + "it('', () => show((n) => import.meta.env[n]));",
        },
        "NO_COLOR=1 vitest run --globals --reporter=verbose",
    ),
    "astro": _node(
        "astro",
        {
            "src/pages/index.astro": f"---\n{_SHOW}const values = {_INLINED.replace('process', 'import.meta')};\n"
            "show((name) => values[name]);\n---\n"
        },
        "astro build",
        "astro build --mode test",
    ),
    "@sveltejs/kit": _node("@sveltejs/kit", _SVELTEKIT, "vite dev", "vite dev --mode test", type="module"),
    "@react-router/dev": _node(
        "@react-router/dev",
        {
            "app/root.jsx": "",
            "app/routes.js": _PRINT,
            "vite.config.mjs": "import { reactRouter } from '@react-router/dev/vite';\n"
            "export default { plugins: [reactRouter()] };",
        },
        "react-router dev",
        "react-router dev --mode test",
    ),
    "vitepress": _node(
        "vitepress",
        {".vitepress/config.mjs": f"{_SHOW}export default {{ vite: {_VITE} }};", "index.md": ""},
        "vitepress dev",
    ),
    "vinxi": _node(
        "vinxi",
        {
            "app.config.js": f"import {{ createApp }} from 'vinxi';\n{_SHOW}const {{ plugins, envPrefix }} = {_VITE};\n"
            "const all = () => [...plugins, { name: 'prefix', config: () => ({ envPrefix }) }];\n"
            "const router = { name: 'web', type: 'spa', handler: 'index.html', plugins: all };\n"
            "export default createApp({ routers: [router] });",
            "index.html": "",
        },
        "vinxi dev",
        type="module",
    ),
    "sanity": _node(
        "sanity",
        {"sanity.config.js": "export default {};", "sanity.cli.js": _PRINT},
        *_list_modes("sanity build", "SANITY_ACTIVE_ENV"),
    ),
    "wxt": _node(
        "wxt",
        {
            "wxt.config.mjs": _SHOW
            + "export default { hooks: { 'config:resolved': () => show((n) => process.env[n]) } };"
        },
        "wxt build",
        "wxt build --mode test",
    ),
    "nuxt": _node("nuxt", {"nuxt.config.mjs": _PRINT}, "nuxt prepare"),
    "nitropack": _node("nitropack", _NITRO, "nitropack dev"),
    "nitro": _node("nitro", _NITRO, "node {modules}/nitro/dist/cli/index.mjs dev"),
    "@vue/cli-service": _node(
        "@vue/cli-service", {"vue.config.js": _PRINT}, "vue-cli-service inspect", "vue-cli-service inspect --mode test"
    ),
    "@rsbuild/core": _node(
        "@rsbuild/core", {"rsbuild.config.mjs": _PRINT}, "rsbuild build", "rsbuild build --env-mode test"
    ),
    "@adonisjs/core": _script(
        "@adonisjs/core",
        "import { Env } from '@adonisjs/core/env';\n"
        "const env = await Env.create(new URL('./', import.meta.url), {});\nshow((name) => env.get(name));",
    ),
    "nx": _node(
        "nx",
        {"project.json": json.dumps({"name": "api", "targets": NX_TARGETS}), "print.cjs": _PRINT},
        f"{NX} serve api",
        f"{NX} test api",
    )._replace(root_files={"nx.json": "{}"}),
    "@strapi/strapi": _node("@strapi/strapi", {"config/server.js": _PRINT}, "strapi start"),
    "drizzle-kit": _node("drizzle-kit", {"drizzle.config.js": _PRINT}, "drizzle-kit generate"),
    "fastify-cli": _node("fastify-cli", {"app.js": _PRINT}, "fastify start app.js"),
    "@remix-run/dev": _script(
        "@remix-run/dev",
        "import remix from '@remix-run/dev/dist/devServer_unstable/env.js';\n"
        "await remix.loadEnv(process.cwd());\nshow((name) => process.env[name]);",
    ),
    "gatsby": _node("gatsby", {"gatsby-node.js": _GATSBY_NODE}, "CI=1 gatsby build")._replace(base=".env.production"),
    "react-native-config": _node("react-native-config", {"read.rb": _REACT_NATIVE_CONFIG}, "ruby read.rb {modules}"),
    "react-native-dotenv": _babel(
        f"import {{ {', '.join(NAMES)} }} from '@env';\nconst values = {{ {', '.join(NAMES)} }};"
    ),
}

_ENVIRONMENT = "show((name) => process.env[name]);"
_NODE_LIBRARIES = {
    **{name: _reuse(name) for name in ("dotenv", "dotenv-expand", "dotenv-cli", "dotenv-flow", "env-cmd")},
    "@dotenvx/dotenvx": _reuse("dotenvx"),
    "@next/env": _script(
        "@next/env", f"import next from '@next/env';\nnext.loadEnvConfig(process.cwd());\n{_ENVIRONMENT}"
    ),
    "dotenv-safe": _script(
        "dotenv-safe", f"import safe from 'dotenv-safe';\nsafe.config({{ example: '/dev/null' }});\n{_ENVIRONMENT}"
    ),
    "dotenv-defaults": _script("dotenv-defaults", f"import 'dotenv-defaults/config';\n{_ENVIRONMENT}"),
    "dotenv-extended": _script(
        "dotenv-extended", f"import extended from 'dotenv-extended';\nextended.load();\n{_ENVIRONMENT}"
    ),
    "@nestjs/config": _nest(""),
}

_LARAVEL = """require "Illuminate/autoload.php";
$app = new Illuminate\\Foundation\\Application(__DIR__);
(new Illuminate\\Foundation\\Bootstrap\\LoadEnvironmentVariables)->bootstrap($app);"""
_LUMEN = """require "Laravel/Lumen/autoload.php";
(new Laravel\\Lumen\\Bootstrap\\LoadEnvironmentVariables(__DIR__))->bootstrap();"""
_LOAD_DOTENV = f"from dotenv import load_dotenv\nload_dotenv()\n{_PYTHON_PRINT}"

# By language and name, as in the tables of `detection/dependencies.py`.
DEPENDENCY_ROWS = {
    "node": {**_NODE_FRAMEWORKS, **_NODE_LIBRARIES},
    "python": {
        **{name: _reuse(name) for name in ("python-dotenv", "pydantic-settings", "django-environ", "python-decouple")},
        "dotenv": _python("dotenv", _LOAD_DOTENV, "python app.py"),
        "environs": _python(
            "environs",
            "from environs import Env\nenv = Env()\nenv.read_env()\n"
            + _PYTHON_PRINT.replace("os.environ.get(name)", "env.str(name, None)"),
            "python app.py",
        ),
        "pytest-dotenv": _python("pytest-dotenv", f"def test_app():\n    {_PYTHON_PRINT}", "pytest -s app.py"),
        "honcho": _python("honcho", _PYTHON_PRINT, "honcho run python app.py"),
    },
    "php": {
        "laravel/framework": _laravel("laravel/framework", _LARAVEL),
        "laravel/lumen-framework": _laravel("laravel/lumen-framework", _LUMEN),
        "symfony/dotenv": _reuse("symfony"),
        "vlucas/phpdotenv": _reuse("phpdotenv"),
    },
    "ruby": {
        "dotenv-rails": Row(
            {"Gemfile": 'gem "rails"\ngem "dotenv-rails"\n', "app.rb": _RAILS}, _list_modes("ruby app.rb", "RAILS_ENV")
        ),
        "dotenv": Row(
            {"Gemfile": 'gem "dotenv"\n', "app.rb": 'require "json"\nrequire "dotenv/load"\n' + _RUBY_PRINT % "ENV"},
            ["ruby app.rb"],
        ),
        "foreman": _reuse("foreman"),
    },
    "go": {"github.com/joho/godotenv": _reuse("godotenv"), "github.com/spf13/viper": _reuse("viper")},
    "rust": {
        "dotenv": _run_with({"Cargo.toml": '[dependencies]\ndotenv = "0.15"\n'}, "probe node print.cjs"),
        # Debian has no source of this crate, but uv is built with it.
        "dotenvy": Row({"Cargo.toml": '[dependencies]\ndotenvy = "0.15"\n'}, [PROBES["uv"]]),
    },
}

_TASKFILE = """
version: '3'
dotenv: ['.env.local', '.env']
tasks:
  serve: {cmds: ['node print.cjs']}
  test: {dotenv: ['.env.test'], cmds: ['node print.cjs']}
"""
_PRISMA_FILES = {"prisma/schema.prisma": "", "print.cjs": _PRINT}
# Serverless 4 needs an account, so its plugin gets a mock of it.
_SERVERLESS = f"""{_SHOW}
const serverless = {{ service: {{ provider: {{}} }}, cli: console }};
new (require("serverless-dotenv-plugin"))(serverless, {{}});
show((name) => serverless.service.provider.environment[name]);
"""
_WEBPACK = (
    "import Dotenv from 'dotenv-webpack';\n"
    "const values = new Dotenv({ %s }).gatherVariables();\nshow((name) => values[name]);"
)

_VITE_PLUS = "export default { run: { tasks: { show: { command: 'node --env-file=.env print.cjs', %s } } } };"


def _dotenv_run(options: str) -> Row:
    """dotenv-cli's program has the same name, so this one is started by its path."""
    command = f"node {{modules}}/dotenv/dist/cli.cjs run {options} node print.cjs"
    scripts = {"start": f"dotenv run {options} node print.cjs"}
    return _node("dotenv", {"print.cjs": _PRINT}, command, version="^18.0.10", scripts=scripts)


def _dotenvx_run(start: str, files: Mapping[str, str] = {}) -> Row:
    command = f"{start} -- node print.cjs"
    row = _node("@dotenvx/dotenvx", {"print.cjs": _PRINT, **files}, command, scripts={"start": command})
    return row._replace(cases=["overridden", "special", "special-overridden"])


def _vite_plus(options: str) -> Row:
    files = {"vite.config.mjs": _VITE_PLUS % options, "print.cjs": _PRINT, "show.sh": "vp cache clean && vp run show"}
    return _node("vite-plus", files, "sh show.sh")._replace(cases=["lone", "overridden"])


# Tools that their files show, and options that change what a library does.
_OTHER_ROWS = {
    "prisma": _node("prisma", _PRISMA_FILES, _PRISMA, version="^6.19.0", prisma={"seed": "node print.cjs"}),
    "prisma-beside-dotenv": _node(
        "prisma dotenv",
        {**_PRISMA_FILES, "app.cjs": f"require('dotenv').config();\n{_PRINT}"},
        _PRISMA,
        "node app.cjs",
        version="^6.19.0",
        prisma={"seed": "node print.cjs"},
    ),
    "dotenv-run": _dotenv_run("--"),
    "dotenv-run-overriding": _dotenv_run("--override"),
    "dotenvx-as-dx": _dotenvx_run("dx run -f .env.local -f .env"),
    "dotenvx-not-expanding": _dotenvx_run("dotenvx run --no-expand -f .env.local -f .env"),
    "dotenvx-set-not-to-expand": _dotenvx_run("dotenvx run -f .env.local -f .env", {"Dotenv.toml": "expand = false\n"}),
    "vite-plus-task": _vite_plus(""),
    "vite-plus-listing": _vite_plus("cache: { env: ['SHOP_*', 'FW_*'] }"),
    "task": _run_with({"Taskfile.yml": _TASKFILE}, "task serve", "task test"),
    "just": _run_with({"justfile": "set dotenv-load\n\nserve:\n    node print.cjs\n"}, "just serve"),
    "direnv": _run_with(
        {".envrc": "dotenv\ndotenv_if_exists .env.local\n"},
        "direnv exec . {fw} node print.cjs",
        "direnv exec . node print.cjs",
    ),
    "mise": _run_with(
        {"mise.toml": "[env]\n_.file = '.env'\n"}, "mise exec -- {fw} node print.cjs", "mise exec -- node print.cjs"
    ),
    "flask": _python("flask\npython-dotenv", _PYTHON_PRINT + "raise SystemExit\n", "flask routes"),
    "dynaconf": _dynaconf(""),
    "dynaconf-overriding": _dynaconf("dotenv_override=True"),
    "deno": _deno("--env-file"),
    "deno-with-two-files": _deno("--env-file=.env --env-file=.env.local")._replace(cases=["overridden"]),
    "pipenv": _python("", _PYTHON_PRINT, "PIPENV_VENV_IN_PROJECT=1 pipenv run python app.py", Pipfile=""),
    "wrangler": _script(
        "wrangler",
        "import { unstable_getVarsForDev as read } from 'wrangler';\n"
        "const values = read(undefined, undefined, {}, undefined);\nshow((name) => values[name]?.value);",
    )._replace(base=".dev.vars"),
    "parcel-below-its-root": _parcel({})._replace(cases=["workspace"]),
    "nuxt-with-another-file": _node(
        "nuxt",
        {"nuxt.config.mjs": _PRINT},
        "nuxt prepare --dotenv .env.local",
        scripts={"prepare": "nuxt prepare --dotenv .env.local"},
    )._replace(cases=["overridden"]),
    "nest-expanding": _nest(
        "expandVariables: true, envFilePath: [`.env.${process.env.NODE_ENV}`, '.env.local', '.env']"
    ),
    "nest-validating-the-file": _nest("skipProcessEnv: true, validatePredefined: false, validate: (values) => values"),
    "nest-overriding": _nest("override: true"),
    "fastify-env": _fastify_env("@fastify/env", "^7.0.0", ""),
    "fastify-env-expanding": _fastify_env("@fastify/env", "^7.0.0", "expandEnv: true"),
    "fastify-env-5-expanding": _fastify_env("@fastify/env-5", "^5.0.3", "expandEnv: true"),
    "dotenv-extended-result": _script(
        "dotenv-extended",
        "import extended from 'dotenv-extended';\nconst values = extended.load();\nshow((name) => values[name]);",
    ),
    "dotenv-webpack": _script("dotenv-webpack", _WEBPACK % ""),
    "dotenv-webpack-expanding": _script("dotenv-webpack", _WEBPACK % "expand: true"),
    "serverless": _node(
        "serverless-dotenv-plugin",
        {"serverless.yml": "plugins: [serverless-dotenv-plugin]\n", "app.cjs": _SERVERLESS},
        *_list_modes("node app.cjs"),
    ),
    "react-native-dotenv-inlining": _babel(f"const values = {_INLINED};"),
}

ROWS = {
    **{f"{language}:{name}": row for language, rows in DEPENDENCY_ROWS.items() for name, row in rows.items()},
    **_OTHER_ROWS,
}

"""Shell code that loads a project's variables at the prompt, and unloads them again.

The hook calls `fw` only when the directory, a watched file or a watched variable has changed. If Ctrl-C
interrupts that call, the next prompt calls it with ``--unload``, which removes the previous project's variables and
needs no store.

The shell saves each overwritten value in an unexported variable. A subshell started inside the project does not
inherit that, so it gets the previous value from `fw` (`ShellHook.restore`).
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Final
lazy from json import dumps

from factorywager.model.named_tuple import NamedTuple
from factorywager.model.powershell import quote_powershell
from factorywager.model.settings import HOOK_STATE

from .powershell_hook import POWERSHELL_SCRIPT
from .quoting import join_lines, quote_fish, quote_nushell, quote_sh

# `set -x` and `set -v` would print the values. Before bash 4.4, `set -u` rejects an empty array.
_POSIX: Final = """\
_factorywager_changed() {
  [[ $PWD == "$_factorywager_at" && "SELECTION" == "$_factorywager_selection" ]] || return 0
  [[ -z $_factorywager_node || $_factorywager_node == "=${NODE_OPTIONS-}" ]] || return 0
  local file
  for file in ${_factorywager_files[@]+"${_factorywager_files[@]}"}; do
    [[ -e $file && ! $file -nt $_factorywager_stamp ]] || return 0
  done
  for file in ${_factorywager_absent[@]+"${_factorywager_absent[@]}"}; do
    [[ ! -e $file ]] || return 0
  done
  return 1
}
_factorywager_hook() {
  local status_before=$? _factorywager_tracing=${-//[^xv]/}
  set +xv
  if [[ -n $_factorywager_asks ]]; then
    eval "$(PROGRAM hook SHELL --unload)"
    _factorywager_asks=
  elif _factorywager_changed; then
    _factorywager_at=$PWD _factorywager_selection="SELECTION" _factorywager_node= _factorywager_asks=1
    eval "$(PROGRAM hook SHELL --update)"
    _factorywager_asks=
  fi
  [[ -z $_factorywager_tracing ]] || set "-$_factorywager_tracing"
  return STATUS
}
_factorywager_asks= _factorywager_at= _factorywager_stamp= _factorywager_files=() _factorywager_absent=()
_factorywager_selection="SELECTION" _factorywager_node=
"""

# A program's shell may have an exported PROMPT_COMMAND without the function. `&& :` passes the user's exit status on to
# the rest of the prompt without triggering `set -e` or an ERR trap; zsh restores the status itself.
_BASH: Final = """\
if [[ ${PROMPT_COMMAND[*]-} != *'${_factorywager_prompt-}'* ]]; then
  PROMPT_COMMAND="\\${_factorywager_prompt-} && :${PROMPT_COMMAND:+;$PROMPT_COMMAND}"
fi
_factorywager_prompt=_factorywager_hook
"""

_ZSH: Final = """\
autoload -Uz add-zsh-hook
add-zsh-hook precmd _factorywager_hook
add-zsh-hook chpwd _factorywager_hook
"""

_FISH: Final = """\
function _factorywager_changed
  test "$PWD|SELECTION" = "$_factorywager_at"; or return 0
  contains -- "$_factorywager_node" "" "=$NODE_OPTIONS"; or return 0
  for file in $_factorywager_files
    test -e $file; and not test $file -nt $_factorywager_stamp; or return 0
  end
  for file in $_factorywager_absent
    test -e $file; and return 0
  end
  return 1
end
function _factorywager_hook --on-event fish_prompt --on-variable PWD
  set -l fish_trace
  if test -n "$_factorywager_asks"
    PROGRAM hook fish --unload | source
    set -g _factorywager_asks
  else if _factorywager_changed
    set -g _factorywager_at "$PWD|SELECTION"
    set -g _factorywager_node
    set -g _factorywager_asks 1
    PROGRAM hook fish --update | source
    set -g _factorywager_asks
  end
end
set -g _factorywager_asks
set -g _factorywager_at
set -g _factorywager_node
set -g _factorywager_stamp
set -g _factorywager_files
set -g _factorywager_absent
"""

# Nushell evaluates no text that a program prints, so it gets JSON, a step on each line.  A record is never exported.
_NUSHELL: Final = """\
def _factorywager_changed [] {
  let known = $env._factorywager
  if [$env.PWD SELECTION] != $known.at { return true }
  if $known.node not-in ["" $"=($env.NODE_OPTIONS?)"] { return true }
  for file in $known.files {
    if not ($file | path exists) or (ls -lD $file | first | get modified) > $known.since { return true }
  }
  $known.absent | any {|file| $file | path exists }
}
def --env _factorywager_hook [] {
  let how = if $env._factorywager.asks { "--unload" } else { "--update" }
  if $how == "--update" and not (_factorywager_changed) { return }
  $env._factorywager.at = [$env.PWD SELECTION]
  $env._factorywager.node = ""
  $env._factorywager.asks = true
  for step in (^PROGRAM hook nushell $how | lines | each {|line| $line | from json }) {
    for name in ($step.unload? | default []) {
      let before = $env._factorywager.before | get -o $name
      if $before == null { hide-env -i $name } else { load-env {$name: $before} }
      $env._factorywager.before = ($env._factorywager.before | reject -o $name)
    }
    for each in ($step.restore? | default {} | transpose name value) {
      if ($env | get -o $each.name) == null { load-env {$each.name: $each.value} }
    }
    for each in ($step.load? | default {} | transpose name value) {
      let before = $env | get -o $each.name
      if $before != null { $env._factorywager.before = ($env._factorywager.before | upsert $each.name $before) }
      load-env {$each.name: $each.value}
    }
    match $step.state? {
      null => {}
      "" => { hide-env -i HOOK_STATE }
      $state => { load-env {HOOK_STATE: $state} }
    }
    if $step.watch? != null {
      $env._factorywager = ($env._factorywager | merge $step.watch)
      $env._factorywager.since = (ls -l $step.watch.stamp | first | get modified)
    }
    if $step.node_unset? != null { hide-env -i NODE_OPTIONS }
    if $step.node_set? != null { $env.NODE_OPTIONS = $step.node_set }
    if $step.node_prepend? != null {
      $env.NODE_OPTIONS = ([$step.node_prepend $env.NODE_OPTIONS?] | compact | str join " ")
    }
    if $step.node_watch? != null { $env._factorywager.node = $"=($env.NODE_OPTIONS?)" }
    if $step.done? != null { $env._factorywager.asks = false }
  }
}
$env._factorywager = {asks: false, at: [], node: "", since: 1970-01-01, files: [], absent: [], before: {}}
$env.config.hooks.pre_prompt = ($env.config.hooks.pre_prompt? | default [] | append {|| _factorywager_hook })
"""

# For direnv's library (direnv-stdlib(1)): `use factorywager` in an .envrc.  direnv itself restores former values.
_DIRENV: Final = """\
use_factorywager() {
  local _factorywager_tracing=${-//[^xv]/}
  set +xv
  eval "$(FACTORYWAGER_PROFILE="${1-${FACTORYWAGER_PROFILE-}}" PROGRAM hook direnv --update)"
  [[ -z $_factorywager_tracing ]] || set "-$_factorywager_tracing"
}
"""


class WatchedFiles(NamedTuple):
    """The files that the hook checks to decide whether to call `fw` again.

    Attributes:
        stamp: a file written at the last call; any newer file has changed.
        files: the files that existed then.
        absent: paths that did not exist, and would matter if they appeared.
    """

    stamp: str
    files: Sequence[str]
    absent: Sequence[str]


class NodeOptionsCode(NamedTuple):
    """The code that changes ``NODE_OPTIONS`` without saving its value.

    Attributes:
        assign: exports a value, or removes the variable.
        prepend: puts an option before the value that the shell has by then.
        watch: makes the hook call `fw` again when the variable has changed.
    """

    assign: Callable[[str | None], str]
    prepend: Callable[[str], str]
    watch: str


class ShellHook(NamedTuple):
    """The code for one shell.

    Attributes:
        script: for its start-up file; ``PROGRAM`` is the program's path, ``SELECTION`` the values of
            the watched variables.
        quote: writes a text so that the shell reads it unchanged.
        load: sets variables, and keeps their former values.
        unload: restores the former values that this shell has, and removes the other variables.
        restore: exports these former values, unless the shell has restored them.
        unexport: stops exporting variables that were not exported before.
        watch: notes the files to look at.
        state: exports the state, or removes it.
        node_options: turns the start hook for Node on and off.
        end: a final marker, so that a shell that continues after Ctrl-C can tell that the output is complete.
    """

    script: str
    quote: Callable[[str], str]
    load: Callable[[Mapping[str, str]], str]
    unload: Callable[[Iterable[str]], str]
    restore: Callable[[Mapping[str, str]], str]
    unexport: Callable[[Iterable[str]], str]
    watch: Callable[[WatchedFiles], str]
    state: Callable[[str | None], str]
    node_options: NodeOptionsCode
    end: str = ""


class _ShellTemplates(NamedTuple):
    """The texts of a shell whose hook evaluates them; ``%(name)s`` and the like are replaced, each value quoted.

    Attributes:
        separator: stands between the files of a list.
        state, no_state: as ``load`` and ``unload``, for a variable that only this program sets.
        prepend_node, watch_node: see `NodeOptionsCode`.
    """

    quote: Callable[[str], str]
    separator: str
    load: str
    unload: str
    restore: str
    unexport: str
    watch: str
    state: str
    no_state: str
    prepend_node: str
    watch_node: str


_BASH_TEMPLATES: Final = _ShellTemplates(
    quote_sh,
    " ",
    load="[[ -z ${%(name)s+x} ]] || _factorywager_before_%(name)s=$%(name)s; export %(name)s=%(value)s",
    unload="if [[ -n ${_factorywager_before_%(name)s+x} ]]; then export %(name)s=$_factorywager_before_%(name)s; "
    "unset _factorywager_before_%(name)s; else unset %(name)s; fi",
    restore="[[ -n ${%(name)s+x} ]] || export %(name)s=%(value)s",
    unexport="[[ -z ${%(name)s+x} ]] || export -n %(name)s",
    watch="""\
_factorywager_stamp=%(stamp)s
_factorywager_files=(%(files)s)
_factorywager_absent=(%(absent)s)
""",
    state="export %(name)s=%(value)s\n",
    no_state="unset %(name)s\n",
    prepend_node='export NODE_OPTIONS=%(value)s"${NODE_OPTIONS+ $NODE_OPTIONS}"\n',
    watch_node='_factorywager_node="=${NODE_OPTIONS-}"\n',
)

# with `typeset -g`, as zsh warns of a function that makes a global variable (`warn_create_global`); bash 3.2 lacks it
_ZSH_TEMPLATES: Final = _BASH_TEMPLATES._replace(
    load=_BASH_TEMPLATES.load.replace("|| _factory", "|| typeset -g _factory"),
    unexport="[[ -z ${%(name)s+x} ]] || typeset -g +x %(name)s",
    watch_node=f"typeset -g {_BASH_TEMPLATES.watch_node}",
)

_FISH_TEMPLATES: Final = _ShellTemplates(
    quote_fish,
    " ",
    load="set -q %(name)s; and set -g _factorywager_before_%(name)s $%(name)s; set -gx %(name)s %(value)s",
    unload="if set -q _factorywager_before_%(name)s; set -gx %(name)s $_factorywager_before_%(name)s; "
    "set -e _factorywager_before_%(name)s; else; set -e %(name)s; end",
    restore="set -q %(name)s; or set -gx %(name)s %(value)s",
    unexport="set -q %(name)s; and set -gu %(name)s $%(name)s",
    watch="""\
set -g _factorywager_stamp %(stamp)s
set -g _factorywager_files %(files)s
set -g _factorywager_absent %(absent)s
""",
    state="set -gx %(name)s %(value)s\n",
    no_state="set -e %(name)s\n",
    prepend_node="set -gx NODE_OPTIONS (string join -- ' ' %(value)s $NODE_OPTIONS | string collect)\n",
    watch_node='set -g _factorywager_node "=$NODE_OPTIONS"\n',
)

_POWERSHELL_TEMPLATES: Final = _ShellTemplates(
    quote_powershell,
    ", ",
    load="if (Test-Path env:%(name)s) { $global:_factorywager_before['%(name)s'] = $env:%(name)s }; "
    "$env:%(name)s = %(value)s",
    # an assignment of `$null` removes a variable
    unload="$env:%(name)s = $global:_factorywager_before['%(name)s']; $global:_factorywager_before.Remove('%(name)s')",
    restore="if ($null -eq $env:%(name)s) { $env:%(name)s = %(value)s }",
    unexport="",  # every variable of the environment is exported
    # the stamp is named after the parent process, which on Windows is a new launcher each time
    watch="""\
$_factorywager_stamp = Get-Item -LiteralPath ('FileSystem::' + %(stamp)s) -Force
$global:_factorywager_since = $_factorywager_stamp.LastWriteTimeUtc
$_factorywager_stamp | Remove-Item -Force -WhatIf:$false -Confirm:$false -ErrorAction Ignore
$global:_factorywager_files = @(%(files)s)
$global:_factorywager_absent = @(%(absent)s)
""",
    state="$env:%(name)s = %(value)s\n",
    no_state="$env:%(name)s = $null\n",
    prepend_node='$env:NODE_OPTIONS = %(value)s + $(if ($env:NODE_OPTIONS) { " $env:NODE_OPTIONS" })\n',
    watch_node='$global:_factorywager_node = "=$env:NODE_OPTIONS"\n',
)


def _build_eval_hook(script: str, templates: _ShellTemplates) -> ShellHook:
    """The hook of a shell that evaluates what the program prints."""
    quote = templates.quote

    def render(text: str, values: Mapping[str, str]) -> str:
        return join_lines(text % {"name": name, "value": quote(value)} for name, value in values.items())

    def files(paths: Sequence[str]) -> str:
        return templates.separator.join(map(quote, paths))

    def assign(name: str, value: str | None) -> str:
        if value is None:
            return templates.no_state % {"name": name}
        return templates.state % {"name": name, "value": quote(value)}

    return ShellHook(
        script,
        quote,
        load=lambda values: render(templates.load, values),
        unload=lambda names: join_lines(templates.unload % {"name": name} for name in names),
        restore=lambda values: render(templates.restore, values),
        unexport=lambda names: join_lines(templates.unexport % {"name": name} for name in names if templates.unexport),
        watch=lambda watched: (
            templates.watch
            % {"stamp": quote(watched.stamp), "files": files(watched.files), "absent": files(watched.absent)}
        ),
        state=lambda text: assign(HOOK_STATE, text),
        node_options=NodeOptionsCode(
            assign=lambda value: assign("NODE_OPTIONS", value),
            prepend=lambda option: templates.prepend_node % {"value": quote(option)},
            watch=templates.watch_node,
        ),
    )


def _format_step(name: str, value: object) -> str:
    return dumps({name: value}) + "\n"


_BASH_HOOK: Final = _build_eval_hook(
    _POSIX.replace("SHELL", "bash").replace("STATUS", "$status_before") + _BASH, _BASH_TEMPLATES
)

HOOKS: Final[Mapping[str, ShellHook]] = {
    "bash": _BASH_HOOK,
    "zsh": _build_eval_hook(_POSIX.replace("SHELL", "zsh").replace("STATUS", "0") + _ZSH, _ZSH_TEMPLATES),
    "fish": _build_eval_hook(_FISH, _FISH_TEMPLATES),
    "powershell": _build_eval_hook(POWERSHELL_SCRIPT, _POWERSHELL_TEMPLATES),
    "direnv": ShellHook(
        _DIRENV,
        quote_sh,
        load=lambda values: join_lines(f"export {name}={quote_sh(value)}" for name, value in values.items()),
        unload=lambda names: "",
        restore=lambda values: "",
        unexport=lambda names: "",
        watch=lambda watched: join_lines(f"watch_file {quote_sh(path)}" for path in (*watched.files, *watched.absent)),
        state=lambda text: "",
        node_options=_BASH_HOOK.node_options._replace(watch=""),
    ),
    "nushell": ShellHook(
        _NUSHELL.replace("HOOK_STATE", HOOK_STATE),
        quote_nushell,
        load=lambda values: _format_step("load", dict(values)),
        unload=lambda names: _format_step("unload", list(names)),
        restore=lambda values: _format_step("restore", dict(values)) if values else "",
        unexport=lambda names: "",
        watch=lambda watched: _format_step("watch", watched._asdict()),
        state=lambda text: _format_step("state", text or ""),
        node_options=NodeOptionsCode(
            assign=lambda value: _format_step("node_unset", True) if value is None else _format_step("node_set", value),
            prepend=lambda option: _format_step("node_prepend", option),
            watch='{"node_watch": true}\n',
        ),
        end='{"done": true}\n',
    ),
}


# How a script reads a variable that may be unset, and what separates two of them.
_SELECTION_SYNTAX: Final = {"fish": ("$%s", "|"), "nushell": ("$env.%s?", " "), "powershell": ("${env:%s}", "|")}


def build_hook_script(shell: str, program: str, variables: Sequence[str], *, quiet: bool = False) -> str:
    """The code for the start-up file of a shell; it watches these variables."""
    hook = HOOKS[shell]
    expansion, separator = _SELECTION_SYNTAX.get(shell, ("${%s-}", "|"))
    script = hook.script.replace("SELECTION", separator.join(expansion % name for name in variables))
    if quiet:
        script = script.replace(f"hook {shell} ", f"hook {shell} --quiet ")
    return script.replace("PROGRAM", hook.quote(program))

"""The hook's script for PowerShell 7 and Windows PowerShell 5.1."""

from typing import Final

from factorywager.model.powershell import REMOVE_ALIAS
from factorywager.model.settings import HOOK_STATE

# - In a location such as Env: or HKCU:, programs start in the last file system location, so that one counts.
# - The program is started through .NET, which leaves $LASTEXITCODE alone. With `&`, PowerShell would discard its
#   messages inside `prompt`.
# - Ctrl-C ends the program and, a little earlier or later, stops this function. PowerShell then reads a command without
#   calling `prompt` again, so the previous project is unloaded at once, in either order.
_FUNCTIONS: Final = """\
function global:_factorywager_changed {
  if ($ExecutionContext.SessionState.Path.CurrentFileSystemLocation.ProviderPath -cne $global:_factorywager_at) {
    return $true
  }
  if ("SELECTION" -cne $global:_factorywager_selection) { return $true }
  if ($global:_factorywager_node -and "=$env:NODE_OPTIONS" -cne $global:_factorywager_node) { return $true }
  foreach ($file in $global:_factorywager_files) {
    $found = Get-Item -LiteralPath "FileSystem::$file" -Force -ErrorAction Ignore
    if ($null -eq $found -or $found.LastWriteTimeUtc -gt $global:_factorywager_since) { return $true }
  }
  foreach ($file in $global:_factorywager_absent) {
    if (Test-Path -LiteralPath "FileSystem::$file" -ErrorAction Ignore) { return $true }
  }
  return $false
}
function global:_factorywager_ask($how) {
  $start = [Diagnostics.ProcessStartInfo]::new(PROGRAM, "hook powershell $how")
  $start.UseShellExecute = $false
  $start.RedirectStandardOutput = $true
  $start.WorkingDirectory = $global:_factorywager_at
  $process = [Diagnostics.Process]::Start($start)
  $code = $process.StandardOutput.ReadToEnd()
  $process.WaitForExit()
  $succeeded = $process.ExitCode -eq 0
  $process.Dispose()
  if ($succeeded -and $code) { Invoke-Expression $code }
  $succeeded
}
function global:_factorywager_hook {
  if (-not (_factorywager_changed)) { return }
  $global:_factorywager_at = $ExecutionContext.SessionState.Path.CurrentFileSystemLocation.ProviderPath
  $global:_factorywager_selection = "SELECTION"
  $global:_factorywager_node = ''
  $global:_factorywager_files = $global:_factorywager_absent = @()
  $finished = $false
  try {
    try {
      if (-not (_factorywager_ask '--update') -and $env:HOOK_STATE) { $null = _factorywager_ask '--unload' }
      $finished = $true
    } finally {
      if (-not $finished -and $env:HOOK_STATE) { $null = _factorywager_ask '--unload' }
    }
  } catch {
    Write-Warning "factorywager: cannot update the variables; if it was moved or uninstalled, restart PowerShell. $_"
  }
}
"""

# Unlike @{}, this table tells http_proxy from HTTP_PROXY.
_STATE: Final = """\
$global:_factorywager_at = ''
$global:_factorywager_selection = ''
$global:_factorywager_node = ''
$global:_factorywager_since = [DateTime]::MinValue
$global:_factorywager_files = @()
$global:_factorywager_absent = @()
if (-not (Test-Path Variable:global:_factorywager_before)) { $global:_factorywager_before = [hashtable]::new() }
"""

# An alias takes precedence over a function, so the hook survives any later definition of `prompt`. For tools that wrap
# the prompt, `Get-Command prompt` still describes the function. Write-Error resets $? without adding to $Error.
_PROMPT: Final = """\
function global:_factorywager_run_prompt {
  $_factorywager_succeeded = $?
  _factorywager_hook
  if (-not $_factorywager_succeeded) { Write-Error '' -ErrorAction Ignore }
  & $function:prompt
}
Set-Alias prompt _factorywager_run_prompt -Scope Global -Force -PassThru -WhatIf:$false -Confirm:$false |
  Add-Member ScriptProperty ScriptBlock { $function:prompt } -Force -PassThru |
  Add-Member ScriptProperty Definition { "$function:prompt" } -Force
"""

POWERSHELL_SCRIPT: Final = f"""\
{REMOVE_ALIAS}\
if ($ExecutionContext.SessionState.LanguageMode -ne 'FullLanguage') {{
  Write-Warning 'factorywager: the hook cannot load variables in this language mode; use `fw run`'
}} else {{
{_FUNCTIONS.replace("HOOK_STATE", HOOK_STATE)}{_STATE}{_PROMPT}}}
"""

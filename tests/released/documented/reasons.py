"""Why today's results differ from a release's."""

from __future__ import annotations

from typing import Final

_OLD: Final = "^(6cf2ae4|a3c7766) .*"
_SHARED: Final = r"com\.factorywager\.cli/"
_DATABASE: Final = "database-(host|port|user|name)"

# Each key is the text in tests/released/README.md that explains a difference.  The patterns match
# ``COMMIT SCRIPT PLACE LINE``, where LINE is from ``differences.json``.
REASONS: Final = {
    "`set key` in a project": [rf"{_OLD} inside a project (-  {_SHARED}|\+  local\.shop/)"],
    "`rotate key` in a project": [
        r"^(a3c7766|5e5f8d5) docs/guides/rotate\.md.* inside a project .*(rotate (jwt|--undo|sign)|jwks|jwt-sign)"
    ],
    "`migrate` in a project": [r"^6cf2ae4 .* inside a project .  ~/shop/\.env:"],
    "`migrate` of files from several folders": [
        r"^(6cf2ae4|a3c7766) docs/guides/migrate\.md \(text\) inside a project .  (com|local)"
    ],
    "`migrate --replace --declare`": [r"^a3c7766 docs/guides/projects\.md \(text\)"],
    "`migrate --replace` of declared variables": [r"^a3c7766 docs/guides/run\.md inside a project .  ~/shop/\.env:"],
    "`migrate` outside a project": [
        r"^5e5f8d5 docs/guides/(frameworks|run)\.md outside a project .  (com|local|~/shop/\.env)"
    ],
    "`init`, for a variable that the code reads": [
        r"^a3c7766 docs/guides/projects\.md outside .*((?i:stripe.key)|example\.py)"
    ],
    "`init` after `migrate`": [r"^a3c7766 README\.md outside a project .  ~/shop/factorywager\.toml"],
    "`team init` in a project": [r"^a3c7766 docs/guides/teams\.md inside a project \+  ~/shop/factorywager\.toml"],
    "`integrate git`, `pip` and `npm`": [
        r"^a3c7766 .* .  ~/\.(gitconfig|local/bin/keyring|npmrc|config/factorywager/npmrc)"
    ],
    "R1 named some secrets differently": [r"^6cf2ae4 .* .  (com\.example\.project/|\S+example\.com\"?\.password)"],
    "changes the project's secret": [
        # a3c7766 migrated to the project's service, but `get` and `set` used the shared one
        r"^a3c7766 README\.md inside a project .(T=|  \$T|psql)",
        r"^a3c7766 .* inside a project -  local\.shop/api-token",
        r"^a3c7766 docs/guides/sync\.md \(text\) .*(  shop/api-token|sync (undo|plan --check))",
    ],
    "A command that an earlier release rejected may work now": [
        r"^a3c7766 .*rotate --store team api-token --leaked",
        r"^a41e125 docs/reference/run\.md \(text\) .*fw export > \.env",
    ],
    "`set` declares the same names as in a script": [
        r"^a41e125 docs/(guides/(personal-passwords|profiles)|rules)\.md.* .  ~/shop/factorywager\.toml",
        r"^(5e5f8d5|3ef5fb5|0e615b9) docs/(guides/daily|start/leaked)\.md.* -  ~/shop/factorywager\.toml",
    ],
    "`scan --install-hook` installs four hooks": [r"^6cf2ae4 .* \+  ~/shop/\.git/hooks/"],
    "1.4.0 omitted them from most exports": [r"^(5e5f8d5|3ef5fb5) docs/reference/cli\.md .* \+  \$COLOUR"],
    "updates the variable's line": [
        r"^(3ef5fb5|0e615b9) docs/guides/(deploy|projects|protect|run)\.md.* .  ~/shop/\.env(\.production)?:"
    ],
    "is required only in that profile": [r"^0e615b9 docs/guides/deploy\.md \(text\) .* .  ~/shop/factorywager\.toml"],
    "also set `FACTORYWAGER_DELIVERED`": [r"^0e615b9 README\.md \(text\) .* .fw export => 0"],
    "makes no copy in your store": [r"^a41e125 docs/guides/deploy\.md \(text\) .* -  local\.shop/production/session"],
    "gives every profile's value the new name": [
        r"^a41e125 docs/reference/import\.md \(text\) .* "
        r"\+  (local\.shop/production/new|~/shop/\.env\.production):"
    ],
    "`import` moves only secrets": [
        rf"^5e5f8d5 .* -  local\.shop/{_DATABASE}",
        r"^5e5f8d5 (README|docs/(start|reference/cli|guides/migrate)).* "
        r".  ~/shop/(\.env(\.local)?|factorywager\.toml|app\.env):",
        r"^5e5f8d5 docs/guides/migrate\.md \(text\) .* "
        r".(  \S+/[a-z-]+: |factorywager migrate --replace --declare => 0)",
        r"^5e5f8d5 (README|docs/start/(ci|project))\.md inside a project .fw run .* => 0",
        r"^5e5f8d5 docs/start/team\.md .* .fw run -- npm start",
    ],
}

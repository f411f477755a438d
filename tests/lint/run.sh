#!/bin/sh
# Checks the copies of the version, the code that a version must delete, the imports, words and dependencies of Rust,
# and all files in other languages except those in exempt.txt.
set -eu
cd "$(dirname "$0")/../.."
lint=tests/lint

# Programs that Debian lacks come from conda-forge, unless the machine has them.
tools=${CABLOY_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}}/cabloy/lint-tools
PATH=$PATH:$tools/bin
has() { command -v "$1" >/dev/null; }
if has micromamba && ! { has actionlint && has cargo-deny && has lua-language-server; }; then
    rm -rf "$tools"
    micromamba create --quiet --yes --prefix "$tools" --override-channels --channel conda-forge \
        actionlint=1.7 cargo-deny=0.19 lua-language-server=3.17
fi
for tool in actionlint cargo-deny lua-language-server luacheck shellcheck; do
    has $tool || { echo "$tool is missing: install it, or micromamba and Debian's packages (make setup)" >&2; exit 1; }
done

# Prints the files that match these patterns and are not exempt, also those that are not committed yet.
new() {
    git ls-files --cached --others --exclude-standard -- "$@" | grep -vxFf $lint/exempt.txt || true
}
# Leaves out the files of tests, which need no types.
without_tests() {
    grep -vE '(^|/)tests?/' || true
}
work=$(mktemp -d)
trap 'rm -rf "$work" $lint/tsconfig.files.json' EXIT

node packaging/copy-version.mjs --check
node $lint/until.mjs
node $lint/imports.mjs agent/src cli/src crds/src operator/src crates/*/src
new '*.rs' | xargs node $lint/words.mjs

# The check for advisories needs the network.
cargo deny --locked --log-level error check bans licenses sources

new '*.js' '*.mjs' '*.cjs' | xargs -r $lint/node_modules/.bin/eslint --config $lint/eslint.config.mjs
new '*.js' '*.mjs' '*.cjs' | without_tests | xargs -r $lint/node_modules/.bin/prettier --log-level warn --check
new '*.js' '*.mjs' '*.cjs' | without_tests | xargs -r node $lint/words.mjs
files=$(new '*.js' '*.mjs' '*.cjs' | without_tests | sed 's|.*|"../../&"|' | paste -sd,)
echo "{\"extends\": \"./tsconfig.json\", \"files\": [$files]}" >$lint/tsconfig.files.json
$lint/node_modules/.bin/tsc --project $lint/tsconfig.files.json

new '*.sh' '.ci/*' | xargs -r shellcheck --external-sources
actionlint

new '*.c' | xargs -r cc -fsyntax-only -Wall -Wextra -Werror

new '*.go' | xargs -r gofmt -l | if grep .; then exit 1; fi
new '*.go' | xargs -r dirname | sort -u | xargs -I {} go -C {} vet .

new '*.lua' | xargs -r luacheck --quiet --config $lint/luacheckrc
mkdir "$work/lua"
new '*.lua' | without_tests | while read -r file; do
    cp "$file" "$work/lua/$(echo "$file" | tr / -)"
done
lua-language-server --check "$work/lua" --checklevel Warning --logpath "$work/log" --metapath "$work/meta" \
    --configpath "$PWD/$lint/luarc.json" >"$work/report" || { cat "$work/report"; exit 1; }

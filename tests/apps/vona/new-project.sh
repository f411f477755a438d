#!/bin/sh
# Builds a new project of the newest Vona with Vona's own builder, and with the modules that `make operations` calls.
#
# Usage: tests/apps/vona/new-project.sh OUT
#
# OUT becomes the build context of examples/vona/Dockerfile. The last line of the output names the version of Vona.
# Vona needs Node.js 24 and pnpm. If VONA_PROJECT names a backend folder with installed packages, the script changes and
# builds that folder in place of a new one.
set -eu

fail() {
    echo "$1" >&2
    exit 1
}

# Creates an empty module, also over that of an earlier run. Without `--suite=`, Vona asks for a suite.
create_module() {
    npm run vona :create:module "$1" -- --suite= --force
}

[ $# -eq 1 ] || fail "Usage: $0 OUT"
tests=$(cd "$(dirname "$0")/../.." && pwd)
mkdir -p "$1"
out=$(cd "$1" && pwd)

# In CI, pnpm would refuse to add our modules to its lock file.
export CI=false
# pnpm 11 would refuse the packages of a release that is less than a day old.
export pnpm_config_minimum_release_age=0

if [ -n "${VONA_PROJECT:-}" ]; then
    [ -d "$VONA_PROJECT/node_modules/vona" ] ||
        fail "VONA_PROJECT has no node_modules/vona: name a backend folder with installed packages."
    cd "$VONA_PROJECT"
    root=$PWD
else
    npm view vona-cli version >/dev/null 2>&1 ||
        fail "npm does not serve Vona's builder (vona-cli): set VONA_PROJECT to a backend folder with installed packages."
    temporary=$(mktemp -d)
    trap 'rm -rf "$temporary"' EXIT
    trap 'exit 1' INT TERM
    cd "$temporary"
    npm create --yes cabloy@latest shop </dev/null
    # The build of the whole project includes the front end, which the backend serves.
    root=$temporary/shop
    cd "$root/vona"
fi

create_module shop-jobs
cp "$tests/apps/fixtures/native/vona.ts" src/module/shop-jobs/src/index.ts
cp "$tests/apps/fixtures/native/vona-data.ts" src/module/shop-jobs/src/data.ts
cp "$tests/apps/fixtures/native/work.cjs" src/module/shop-jobs/src/

create_module fx-probe
cp -R "$tests/apps/vona/app/src/module/fx-probe/src/controller" src/module/fx-probe/src/

npm run vona :tools:metadata shop-jobs fx-probe

# The names of tests/apps/vona/app. This file overrides the project's other env files.
cat >>env/.env.prod.docker.local <<'ENV'

APP_NAME = shop
DATABASE_DEFAULT_CLIENT = mysql
DATABASE_CLIENT_MYSQL_DATABASE = shop
ENV

(cd "$root" && npm run build:docker)

mkdir -p "$out/dist"
rm -rf "$out/dist/docker"
cp -R dist/docker "$out/dist/docker"
echo "Vona $(node --print 'require("./node_modules/vona/package.json").version')"

#!/bin/sh
# Builds the backend of a new Vona project with Vona's own builder, and with the module `shop-order` of this folder.
#
# Usage: tests/apps/vona-project/build.sh OUT [VERSION]
#
# OUT becomes the build context of examples/vona/Dockerfile. Without VERSION, the script builds the pinned release of the
# npm package `cabloy` with the pnpm-lock.yaml of this folder. With VERSION, pnpm resolves the packages anew. To raise
# the pin, build that version, copy OUT/pnpm-lock.yaml here, and change PINNED.
set -eu

PINNED=5.1.343

here=$(cd "$(dirname "$0")" && pwd)
checkout=$(cd "$here/../../.." && pwd)
mkdir -p "${1:?Usage: build.sh OUT [VERSION]}"
out=$(cd "$1" && pwd)
version=${2:-}

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 1' INT TERM

# In CI, pnpm would refuse the package.json that the builder generates.
export CI=false
# pnpm would refuse the packages of a release that is less than a day old.
export pnpm_config_minimum_release_age=0
export pnpm_config_ignore_scripts=true
# `patch_zod` writes into the store, so no other project may share it.
export pnpm_config_store_dir="$work/store"

# `npm create cabloy` unpacks the same package, and then also builds the front end.
unpack() {
    cd "$work"
    tar -xzf "$(npm pack --silent "cabloy@${version:-$PINNED}")"
    cd package/vona
    cp package.original.json package.json
    rm pnpm-lock.yaml
    npm install --prefix "$work/tools" --no-audit --no-fund "$(node --print 'require("./package.json").packageManager')"
    PATH=$work/tools/node_modules/.bin:$PATH
}

# These parts need the front end or a third party, or are samples. The build is much faster without them.
remove_optional_modules() {
    (cd src/suite && rm -rf a-commerce a-demo a-training cabloy-basic)
    (cd src/suite-vendor && rm -rf a-file a-pay cabloy-ai cabloy-mcp)
    remove_module a-cabloy a-markdown
    remove_module a-image image-cloudflare
}

remove_module() {
    rm -rf "src/suite-vendor/$1/modules/$2"
    (cd "src/suite-vendor/$1" && npm pkg delete "dependencies.vona-module-$2")
}

# Some mirrors of npm lack Vona's forks and the newest versions of its helpers. The build does without them.
replace_packages() {
    cp -R ../zova/packages-utils/word-utils ../zova/packages-utils/mutate-on-copy packages-utils
    sed -e '/^patchedDependencies:/,/^$/d' -e '/^overrides:/,/^$/d' pnpm-workspace.yaml >"$work/workspace.yaml"
    cat "$work/workspace.yaml" - >pnpm-workspace.yaml <<'YAML'

overrides:
  '@cabloy/module-info': 2.0.0
  '@cabloy/zod-to-openapi': 8.1.5
  '@types/react': '-'
  zod: 4.3.6
YAML
}

# Vona's fork of zod has two hooks. The builder still has the function that adds them to the original.
patch_zod() {
    node --input-type=module --eval "
        import { generateZod } from './packages-cli/cli-set-api/src/lib/bean/toolsBin/generateZod.ts';
        await generateZod({ appDir: process.cwd() });"
}

# The backend imports helpers for forms from a bundle of the front end. Their templates need no build.
add_front_end_helpers() {
    bundle=.zova-rest/cabloy-basic-admin
    mkdir -p $bundle
    for file in component inner render rest utils; do
        cp "../zova/packages-cli/cli-set-front/cli/templates/rest/$file.ts" $bundle
    done
    printf "export * from './%s.ts';\n" render utils >$bundle/index.ts
    echo '{"name": "zova-rest-cabloy-basic-admin", "version": "1.0.0", "type": "module", "exports": "./index.ts"}' \
        >$bundle/package.json
}

add_own_modules() {
    cp -R "$here/shop-order" src/module/shop-order
    cp -R "$checkout/examples/vona-module" src/module/cabloy-agent
    cp -R "$checkout/client" packages-utils/cabloy-agent-client
    # The lock file then stays the same when the project's version rises.
    (cd src/module/cabloy-agent && npm pkg set 'dependencies.cabloy-agent-client=workspace:*')
}

install_packages() {
    if [ -z "$version" ]; then
        cp "$here/pnpm-lock.yaml" .
    fi
    # The lock file is for the package.json that the second command generates, so the first one cannot freeze it.
    pnpm install --no-frozen-lockfile
    npm run vona :tools:deps
    if [ -z "$version" ] && ! diff "$here/pnpm-lock.yaml" pnpm-lock.yaml; then
        echo "pnpm-lock.yaml is outdated: run this script with the version $PINNED, and copy OUT/pnpm-lock.yaml." >&2
        exit 1
    fi
}

build() {
    npm run vona :tools:metadata shop-order
    printf 'BUILD_MINIFY = false\nBUILD_SOURCEMAP = false\n' >env/.env.prod.docker.local
    npm run build:docker
}

unpack
remove_optional_modules
replace_packages
add_front_end_helpers
add_own_modules
install_packages
patch_zod
build

rm -rf "$out/dist"
mkdir "$out/dist"
cp -R dist/docker "$out/dist/docker"
cp pnpm-lock.yaml "$out"

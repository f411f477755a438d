#!/bin/sh
# Runs in the Dockerfile. Builds programs from /src in the cache /build, and writes the files of each one's image into
# /rootfs/PROGRAM.
set -eu
# Cargo detects changes by modification times, and the cache may come from another commit. So only files with different
# content are copied into it, with the current time.
cd /src
find . -type f -exec sh -ec 'for file; do cmp -s "$file" "/build/$file" || install -D "$file" "/build/$file"; done' sh {} +
cd /build
find . -path ./target -prune -o -type f -exec sh -ec 'for file; do [ -e "/src/$file" ] || rm "$file"; done' sh {} +

agent/release.sh "$@"
for program; do
    install -D "target/release/$program" "/rootfs/$program/$program"
    packaging/notices.sh "$program" "/rootfs/$program/licenses"
done

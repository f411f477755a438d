#!/bin/sh
# Writes the licences of everything in a program into a folder: packaging/notices.sh PACKAGE PROGRAM FOLDER
#
# It must run where the program was built. The Dockerfile's build stage has no Node.js, so this is a shell script.
set -eu
package=${1:?name the package} program=${2:?name its program} folder=${3:?name the folder for the notices}
export LC_ALL=C
rust_docs=$(rustc --print sysroot)/share/doc/rust
tab=$(printf '\t')
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
fail() { echo "$1" >&2 && exit 1; }

# Starts the notice of a component, and lists it for the SBOM. Takes name, version, licence, package URL and source.
component() {
    title="$1 $2"
    printf '%s\t%s\t%s\t%s\n' "$1" "$2" "$3" "$4" >>"$work/components.tsv"
    printf '\n======== %s\nLicence: %s\nSource: %s\n' "$title" "$3" "$5"
}

# Prints a file. Most crates have the same long texts, so a repeated text becomes a reference.
quote() {
    first=$work/$(cksum <"$1")
    if [ -e "$first" ]; then
        read -r place <"$first"
        printf '\n-------- %s: same text as %s\n' "${1##*/}" "$place"
    else
        echo "${1##*/} of $title" >"$first"
        printf '\n-------- %s\n' "${1##*/}"
        cat "$1"
    fi
}

crates() {
    # Macros, build scripts and tests are not part of the program.
    cargo tree --locked --package "$package" --edges normal,no-proc-macro --prefix none --color never \
        --format "{p}$tab{l}$tab{r}" >"$work/tree"
    sed -e '/^cabloy-/d' -e 's/ (\*)$//' -e "s/ v/$tab/" "$work/tree" | sort -u >"$work/crates"
    while IFS=$tab read -r name version licence repository; do
        component "$name" "$version" "$licence" "pkg:cargo/$name@$version" "${repository:-the crate $name}"
        set -- "${CARGO_HOME:-$HOME/.cargo}"/registry/src/*/"$name-$version"
        [ -d "$1" ] || fail "the sources of $title are missing: run cargo fetch"
        find "$1" -type f ! -name '*.rs' \( -iname '*licen[cs]e*' -o -iname 'copying*' -o -iname 'copyright*' \
            -o -iname 'notice*' \) | sort >"$work/files"
        if [ ! -s "$work/files" ]; then
            # The crate only names its licence. Rust has the standard texts.
            standard=$rust_docs/licenses/${licence%% OR *}.txt
            [ -e "$standard" ] || fail "$title has no text of its licence $licence: add one in $0"
            echo "Copyright: the authors of $name"
            awk '/^authors = /,/\]$/' "$1/Cargo.toml"
            quote "$standard"
        fi
        while read -r file; do quote "$file"; done <"$work/files"
    done <"$work/crates"
}

standard_library() {
    version=$(rustc --version | cut -d' ' -f2)
    component rust-std "$version" 'MIT OR Apache-2.0' "pkg:github/rust-lang/rust@$version" https://github.com/rust-lang/rust
    echo 'Copyright: see rust-std.html, which also covers the dependencies of the standard library'
    cp "$rust_docs/COPYRIGHT-library.html" "$folder/rust-std.html"
    for licence in MIT Apache-2.0 BSD-2-Clause LLVM-exception Unicode-3.0; do quote "$rust_docs/licenses/$licence.txt"; done
}

system_libraries() {
    # A static program contains these two, although ldd shows nothing.
    printf 'libc6\nlibgcc-s1\n' >"$work/owners"
    for library in $(ldd "$program" | grep -o '/[^ ]*\.so[^ ]*'); do
        dpkg-query --search "*$library" >>"$work/owners"
    done
    sed -e '/^diversion /d' -e 's/:.*//' "$work/owners" | sort -u >"$work/packages"
    distribution=$(sed -n 's/^ID=//p' /etc/os-release)
    while read -r owner; do
        case $owner in
        libc6) licence=LGPL-2.1-or-later upstream=https://sourceware.org/glibc/ ;;
        libgcc-s1) licence='GPL-3.0-or-later WITH GCC-exception-3.1' upstream=https://gcc.gnu.org/ ;;
        *) fail "$program links a library of the package $owner: add its licence in $0" ;;
        esac
        dpkg-query --show --showformat '${source:Package} ${source:Version}\n' "$owner" >"$work/source"
        read -r name version <"$work/source"
        component "$name" "$version" "$licence" "pkg:deb/$distribution/$name@$version?arch=source" \
            "apt-get source $name=$version ($distribution), based on $upstream"
        quote "/usr/share/doc/$owner/copyright"
        quote "/usr/share/common-licenses/$(echo "$licence" | sed -e 's/-or-later.*//' -e 's/\.0$//')"
    done <"$work/packages"
}

mkdir -p "$folder"
cp LICENSE "$folder"
{
    echo "$package has the licence in the file LICENSE. It contains or links the components below."
    echo "To link it with another version of a library, change the base image in the project's Dockerfile and build it."
    # Only images contain libraries of the system, and they are built on Debian.
    if [ -e /etc/debian_version ]; then system_libraries; fi
    standard_library
    crates
} >"$folder/THIRD-PARTY.txt"
cp "$work/components.tsv" "$folder"

#!/bin/sh
# Writes the licences of everything in a program into a folder: packaging/notices.sh PROGRAM FOLDER
#
# It must run where the program was built. The Dockerfile's build stage has no Node.js, so this is a shell script.
set -eu
program=${1:?name the program} folder=${2:?name the folder for the notices}
if [ "$program" = cabloy ]; then package=cabloy-cli; else package=$program; fi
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

# Prints a file. Most crates have the same long texts apart from their layout, so a repeated text becomes a reference.
quote() {
    first=$work/$(tr -d '[:space:]' <"$1" | cksum)
    if [ -e "$first" ]; then
        read -r place <"$first"
        printf '\n-------- %s: same text as %s\n' "${1##*/}" "$place"
    else
        echo "${1##*/} of $title" >"$first"
        printf '\n-------- %s\n' "${1##*/}"
        cat "$1"
    fi
}

# Does the same for the texts in an HTML page.
link_repeated_texts() {
    awk '
        /^ *<pre>$/ { in_text = 1; text = ""; next }
        !in_text { print; next }
        !/^ *<\/pre>$/ { text = text $0 "\n"; next }
        { in_text = 0 }
        text in numbers { print "<a href=\"#text-" numbers[text] "\">same text as above</a>"; next }
        { numbers[text] = ++count; print "<pre id=\"text-" count "\">\n" text "</pre>" }
        END { exit in_text }
    '
}

crates() {
    # Macros, build scripts and tests are not part of the program. The features are those of agent/release.sh.
    cargo tree --locked -p cabloy-agent -p cabloy-operator -p cabloy-cli --edges normal,no-proc-macro --no-dedupe \
        --prefix none --color never --format "{p}$tab{l}$tab{r}" >"$work/trees"
    awk -v RS= -v package="$package" '$1 == package' "$work/trees" >"$work/tree"
    [ -s "$work/tree" ] || fail "the program is $program: write cabloy-agent, cabloy-operator or cabloy"
    sed -e '/^cabloy-/d' -e "s/ v/$tab/" "$work/tree" | sort -u >"$work/crates"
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
        case $licence in
        'MIT OR Apache-2.0' | 'Apache-2.0 OR MIT')
            if [ -e "$1/LICENSE-MIT" ]; then
                echo 'Used under: MIT'
                grep -Fvx "$1/LICENSE-APACHE" "$work/files" >"$work/chosen"
                mv "$work/chosen" "$work/files"
            fi
            ;;
        esac
        while read -r file; do quote "$file"; done <"$work/files"
    done <"$work/crates"
}

standard_library() {
    version=$(rustc --version | cut -d' ' -f2)
    component rust-std "$version" 'MIT OR Apache-2.0' "pkg:github/rust-lang/rust@$version" https://github.com/rust-lang/rust
    echo 'Copyright: see rust-std.html, which also covers the dependencies of the standard library'
    link_repeated_texts <"$rust_docs/COPYRIGHT-library.html" >"$folder/rust-std.html"
    for licence in MIT Apache-2.0 BSD-2-Clause LLVM-exception Unicode-3.0; do quote "$rust_docs/licenses/$licence.txt"; done
}

# Takes the package of Debian, its licence and its source.
system_library() {
    distribution=$(sed -n 's/^ID=//p' /etc/os-release)
    dpkg-query --show --showformat '${source:Package} ${source:Version}\n' "$1" >"$work/source"
    read -r name version <"$work/source"
    component "$name" "$version" "$2" "pkg:deb/$distribution/$name@$version?arch=source" \
        "apt-get source $name=$version ($distribution), based on $3"
    quote "/usr/share/doc/$1/copyright"
    quote "/usr/share/common-licenses/$(echo "$2" | sed -e 's/-or-later.*//' -e 's/\.0$//')"
}

mkdir -p "$folder"
cp LICENSE "$folder"
{
    echo "$package has the licence in the file LICENSE. It contains or links the components below."
    echo "To link it with another version of a library, change the base image in the project's Dockerfile and build it."
    # Only static programs contain libraries of the system, and they are built on Debian.
    if [ -e /etc/debian_version ]; then
        system_library libc6 LGPL-2.1-or-later https://sourceware.org/glibc/
        system_library libgcc-s1 'GPL-3.0-or-later WITH GCC-exception-3.1' https://gcc.gnu.org/
    fi
    standard_library
    crates
} >"$folder/THIRD-PARTY.txt"
cp "$work/components.tsv" "$folder"

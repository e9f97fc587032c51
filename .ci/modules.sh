# shellcheck shell=bash
# Variables and functions for the scripts that pin, install and release the modules of this repository.

root=github.com/redlatch/redlatch
private=integration # this module is not published

fail() { printf '%s: %s\n' "${0##*/}" "$*" >&2; exit 1; }
step() { printf '\n== %s\n' "$*"; }

[ -e .git ] && [ "$(git rev-parse --is-shallow-repository)" = false ] ||
    fail "this checkout lacks the history: clone the repository, or run git fetch --unshallow"

modules=() # the directories of the published modules; the root is .
for file in $(git ls-files 'go.mod' '*/go.mod'); do
    dir=$(dirname "$file")
    [ "$dir" = $private ] || modules+=("$dir")
done

# path DIR: prints the path of the module in DIR.
path() { [ "$1" = . ] && echo $root || echo "$root/$1"; }

# versionof PATH RELEASE: prints the module's version in a release. If the path ends in /v9, the version begins with v9.
versionof() {
    local major minor patch
    IFS=. read -r major minor patch <<<"${2#v}"
    case $1 in
    */v[0-9]*) echo "v${1##*/v}.$((100 * major + minor)).$patch" ;;
    *) echo "$2" ;;
    esac
}

# tagof PATH VERSION: prints the tag that Go expects for a version of a module. The tag begins with the directory of the
# module. If this directory ends in a major version, such as /v9, the tag omits that part.
tagof() {
    local tag=${1%/v[0-9]*}/$2
    echo "${tag#"$root"/}"
}

# requirements: reads go.mod files, and prints the path and the version of each required module of this repository.
requirements() { sed -nE "s#^(require)?[[:space:]]*(${root}[^ ]*) (v[^ ]*).*#\2 \3#p"; }

# resolve PATH@COMMIT...: prints the path and the version of each module. Go derives versions from the tags, if any.
resolve() (
    scratch=$(mktemp -d) || exit
    trap 'rm -rf "$scratch"' EXIT
    serve_head "$scratch" && go -C "$scratch" list -m "$@"
)

# pinned COMMIT: prints the commits that the published modules of COMMIT require. It fails unless all of them are in
# the history of COMMIT, and the required versions agree with the tags.
pinned() {
    local all required at queries=()
    all=$(git grep -h -F $root "$1" -- '*/go.mod' ":!$private" | requirements | sort -u)
    while read -r required at; do
        [[ $at =~ -([0-9a-f]{12})$ ]] && at=${BASH_REMATCH[1]} || at=$(tagof "$required" "$at")
        git merge-base --is-ancestor "$at" "$1" 2>/dev/null || return
        at=$(git rev-parse "$at^{commit}")
        queries+=("$required@$at")
        echo "$at"
    done <<<"$all"
    [ "$(resolve "${queries[@]}" | sort -u)" = "$all" ]
}

# pins_are_current: succeeds if Go can resolve the pins of HEAD, and they provide the same code as HEAD.
pins_are_current() {
    local commits commit
    commits=$(pinned HEAD) || return
    for commit in $(sort -u <<<"$commits"); do
        pinned "$commit" >/dev/null || return # Go also reads the requirements of the pinned modules
        [ -z "$(git diff --no-ext-diff -I "${root}[^ ]* v[0-9]" "$commit" HEAD -- . \
            ':!.*' ':!*.md' ':!*_test.go' ':!Makefile' ':!cmd' ':!docs' ":!$private")" ] || return
    done
}

# serve_head DIR: copies the repository to DIR/repository, with HEAD as the branch main. From then on, Go downloads this
# project's modules from that copy. It takes other modules from the module cache of this machine, or downloads them as
# usual. Go stores all modules in DIR/modules, so that no version from the copy remains on this machine.
serve_head() {
    git -c advice.detachedHead=false clone -q . "$1/repository"
    git -C "$1/repository" checkout -q -B main
    export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0="url.file://$1/repository.insteadOf" GIT_CONFIG_VALUE_0=https://$root
    GOPROXY="file://$(go env GOMODCACHE)/cache/download,$(go env GOPROXY)"
    export GOPROXY GONOPROXY=$root GONOSUMDB=$root GIT_ALLOW_PROTOCOL=file:https GOWORK=off GOMODCACHE=$1/modules \
        GOFLAGS='-modcacherw -trimpath'
}

# shellcheck shell=bash
# Variables and functions for the scripts that pin, install and release the modules of this repository.

root=github.com/redlatch/redlatch
dependents=(otel cmd/redlatch) # the published modules that require the root module

fail() { printf '%s: %s\n' "${0##*/}" "$*" >&2; exit 1; }
step() { printf '\n== %s\n' "$*"; }

[ -e .git ] && [ "$(git rev-parse --is-shallow-repository)" = false ] ||
    fail "this checkout lacks the history: clone the repository, or run git fetch --unshallow"

# pin DIR: prints the version of the root module that the module in DIR requires in the last commit.
pin() { git show "HEAD:$1/go.mod" | awk -v root=$root '$1 == root { print $2 }'; }

# versionof COMMIT: prints the version of the root module at COMMIT. Go derives versions from the tags, if any.
versionof() (
    scratch=$(mktemp -d) || exit
    trap 'rm -rf "$scratch"' EXIT
    serve_head "$scratch" && go -C "$scratch" list -m -f '{{.Version}}' "$root@$1"
)

# pins_are_current: succeeds if Go can resolve the pins of HEAD, and they provide the same code as HEAD.
pins_are_current() {
    local dir version commit
    for dir in "${dependents[@]}"; do
        version=$(pin "$dir")
        commit=${version##*-} # a pseudo-version ends in its commit, and any other version is a tag
        git merge-base --is-ancestor "$commit" HEAD 2>/dev/null || return
        git diff --quiet "$commit" HEAD -- . ':!.*' ':!*.md' ':!*_test.go' ':!Makefile' ':!go.work*' \
            ':!cmd' ':!docs' ':!integration' ':!otel' || return
        [ "$(versionof "$commit")" = "$version" ] || return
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

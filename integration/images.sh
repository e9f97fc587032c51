#!/bin/sh
# Makes sure that the local Docker engine has the images that the tests use. With the argument -short, it gets only
# the oldest and the newest server, which are enough for `make test` and `make nightly`. With RELEASE=true, the tests need all.
#
# The script pulls missing images. If it cannot pull an image, it builds an image with the same name and the same server
# from Debian packages. It downloads these packages from the Debian mirror that this machine uses. To remove an image
# that the script has built, use docker rmi IMAGE.
#
# The script needs a running Docker engine. To build images, it also needs Debian, root, and the package
# debian-archive-keyring. It does not change the packages of this machine.
#
# If the script fails, the last line of its standard error gives the reason. `make test` repeats that line at its end.
set -eu

say() { echo "images.sh: $*"; }
fail() {
    say "$*" >&2
    exit 1
}

keyring=/usr/share/keyrings/debian-archive-keyring.gpg
tmp= mirror= offline=
trap '[ -z "$tmp" ] || rm -rf "$tmp"' EXIT
trap 'exit 1' HUP INT TERM

command -v docker >/dev/null || fail "the docker command is missing"
limit=$(command -v timeout || true) # macOS lacks this command
${limit:+"$limit" 60} docker version >/dev/null 2>&1 || fail "the Docker engine does not answer: start it, or ask for access"

# pull IMAGE: pulls the image. After the first failure, it does not try to pull any other image.
pull() {
    [ -z "$offline" ] || return 1
    if why=$(docker pull -q "$1" 2>&1); then return; fi
    say "$1 cannot be pulled: $(echo "$why" | tail -n 1)"
    offline=yes
    return 1
}

# unbuildable REASON: ends the script, because the image $wanted can be neither pulled nor built.
unbuildable() { fail "$wanted can be neither pulled nor built: $*"; }

# debian_mirror: prints the address of this machine's Debian mirror, or nothing.
debian_mirror() {
    {
        apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Label: Debian'
        # Before the first `apt-get update`, the sources have no labels.
        if [ -r /etc/os-release ] && . /etc/os-release && [ "${ID-}" = debian ]; then
            apt-get indextargets --no-release-info --format '$(REPO_URI)' \
                'Created-By: Packages' "Release: ${VERSION_CODENAME-}" 'Component: main'
        fi
    } | sed -n 1p
}

# prepare: ends the script if this machine cannot build images. After the first success, it does nothing.
prepare() {
    [ -z "$mirror" ] || return 0
    for tool in apt-get dpkg-deb tar; do
        command -v "$tool" >/dev/null || unbuildable "the build needs Debian, and $tool is missing"
    done
    [ "$(id -u)" = 0 ] || unbuildable "the build needs root"
    [ -r "$keyring" ] || unbuildable "the build needs the package debian-archive-keyring"
    mirror=$(debian_mirror)
    [ -n "$mirror" ] || unbuildable "apt has no Debian source"
    tmp=$(mktemp -d)
}

# suite_apt SUITE ARG...: runs apt-get for the Debian release SUITE. apt-get uses a temporary directory for its state,
# in which no package is installed.
suite_apt() {
    dir=$tmp/$1
    if [ ! -d "$dir" ]; then
        mkdir -p "$dir/lists/partial" "$dir/cache/archives/partial"
        : >"$dir/status"
        echo "deb [signed-by=$keyring] $mirror $1 main" >"$dir/sources.list"
        suite_apt "$1" update
    fi
    shift
    # Accept an expired Release file. It expires if the suite or the mirror is no longer updated.
    apt-get -qq -o Dir::Etc::SourceList="$dir/sources.list" \
        -o Dir::Etc::SourceParts=/dev/null -o Dir::Etc::Preferences=/dev/null \
        -o Dir::Etc::PreferencesParts=/dev/null \
        -o Dir::State::Lists="$dir/lists" -o Dir::State::status="$dir/status" \
        -o Dir::Cache="$dir/cache" -o APT::Sandbox::User=root \
        -o APT::Install-Recommends=false -o Acquire::Retries=3 \
        -o Acquire::Check-Valid-Until=false "$@" ||
        unbuildable "apt cannot download the packages of Debian ${dir##*/}"
}

# unpack SUITE NAME: unpacks the server NAME of the Debian release SUITE into $tmp/root.
unpack() {
    root=$tmp/root
    suite_apt "$1" clean
    # The server is in the package NAME-tools. The package NAME-server contains only a link to it.
    suite_apt "$1" -y --download-only install "$2-tools" busybox-static

    rm -rf "$root"
    mkdir -p "$root/data" "$root/tmp" "$root/usr/bin" "$root/usr/sbin" "$root/usr/lib" "$root/usr/lib64"
    chmod 1777 "$root/tmp"
    ln -s usr/bin usr/sbin usr/lib usr/lib64 "$root/"
    for deb in "$tmp/$1"/cache/archives/*.deb; do
        dpkg-deb --fsys-tarfile "$deb" | tar -x -C "$root" --keep-directory-symlink \
            --exclude=./usr/share
    done
    ln -s busybox "$root/bin/sh"
    ln -s "$2-check-rdb" "$root/bin/$2-server"
    # This script works like the entrypoint of the public images. If the first argument is an option or a .conf file, it
    # starts the server with all arguments. It also turns protected mode off. This option comes last, because the server
    # uses the last value of an option.
    cat >"$root/bin/docker-entrypoint.sh" <<SH
#!/bin/sh
case \${1-} in -* | *.conf) set -- $2-server "\$@" ;; esac
[ "\${1-}" != $2-server ] || set -- "\$@" --protected-mode no
exec "\$@"
SH
    chmod 755 "$root/bin/docker-entrypoint.sh"
}

# image IMAGE SUITE NAME: makes sure that the Docker engine has the image. If the script must build the image, it takes
# the server NAME from the Debian release SUITE.
image() {
    if docker image inspect "$1" >/dev/null 2>&1; then
        say "$1 exists"
        return
    fi
    if pull "$1"; then
        say "$1 was pulled"
        return
    fi
    wanted=$1
    prepare
    say "$1 is being built from the packages of Debian $2"
    unpack "$2" "$3"
    tar -C "$tmp/root" -c . >"$tmp/root.tar"
    id=$(docker import -c 'ENTRYPOINT ["docker-entrypoint.sh"]' -c "CMD [\"$3-server\"]" \
        -c 'EXPOSE 6379' -c 'VOLUME /data' -c 'WORKDIR /data' "$tmp/root.tar") || unbuildable "docker import has failed"
    version=$(docker run --rm "$id" --version) || {
        docker rmi "$id" >/dev/null 2>&1 || true
        unbuildable "Docker cannot run the new image"
    }
    case $version in
    *" v=${1##*:}."*) docker tag "$id" "$1" ;;
    *)
        docker rmi "$id" >/dev/null
        unbuildable "Debian $2 has another version: $version"
        ;;
    esac
    say "$1 was built: $version"
}

image redis:6.0 bullseye redis
if [ "${1-}" != -short ]; then
    image redis:7.0 bookworm redis
    image redis:8.0 trixie redis
    image valkey/valkey:8.1 trixie valkey
fi
image valkey/valkey:9.1 sid valkey

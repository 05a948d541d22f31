# shellcheck shell=bash
# lib.sh: what the scripts in ops/ share. Sourced, never run.
#
# A script sets ME (its name for messages) before it sources this, and calls
# `help_if_asked "$@"`: the comment at the head of a script is its --help.

set -euo pipefail
unset CDPATH # with it, cd prints
ROOT=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)

# Where programs are, and where scripts may put what they make or fetch. An installed copy has its
# programs beside ops/, and builds nothing.
PROGRAMS=$ROOT/build/release
CACHE=$ROOT/build
if [ -e "$ROOT/tidemarkd" ]; then
	PROGRAMS=$ROOT
	CACHE=${XDG_CACHE_HOME:-${HOME:-/root}/.cache}/tidemark
	export PYTHONDONTWRITEBYTECODE=1
fi
is_installed() { [ "$PROGRAMS" = "$ROOT" ]; }

# need_programs NAME...: in a checkout they are built.
need_programs() {
	is_installed && return
	install_packages build
	build release "$@"
}

# A script ops/NAME may have been called as `tidemark NAME` (ops/tidemark): then its messages and its
# help say so, of all scripts.
CALLED=${TIDEMARK_CALLED-}
ME=${ME:-$(basename "$0")}
[ -z "$CALLED" ] || ME="$CALLED ${ME#ops/}"

as_called() { # stdin to stdout
	local name
	[ -n "$CALLED" ] || { cat && return; }
	name=$(sed 's/[&|\\]/\\&/g' <<<"$CALLED")
	sed -E "s|(^\|[^A-Za-z0-9_./~-])ops/([a-z])|\\1$name \\2|g"
}
# command_of NAME: another script, to be pasted into a shell.
command_of() {
	if [ -n "$CALLED" ]; then echo "$CALLED $1"; else printf '%q' "$(dirname "$0")/$1"; fi
}

say() { printf '%s: %s\n' "$ME" "$(as_called <<<"$*")" >&2; }
# In the journal of a service a line may begin with its priority, "<3>" for an error (sd-daemon(3)).
error_priority() {
	if [ -n "${JOURNAL_STREAM-}" ] && [ "$JOURNAL_STREAM" = "$(stat -Lc %d:%i /dev/fd/2)" ]; then
		printf '<3>'
	fi
}
die() {
	error_priority >&2
	say "$*"
	exit 1
}
# A wrong call: what is wrong, and where the help is.
usage() { die "$* (see $ME --help)"; }

# The comment that opens the calling script is its help text.
print_help() {
	awk 'NR == 1 { next } /^#/ { sub(/^# ?/, ""); print; next } { exit }' "$0" | as_called
}
help_if_asked() {
	local a
	for a in "$@"; do
		case $a in
		-h | --help)
			print_help
			exit 0
			;;
		esac
	done
}

# Where Python finds what the scripts are made of.
PARTS=$ROOT/ops/python

# start MODULE ARGUMENT...: from here on everything is Python, which a fresh machine may lack.
start() {
	command -v python3 >/dev/null || { say "installing python3" && apt_install python3; }
	COMMAND=$(command_of NAME) ME=$ME PYTHONPATH=$PARTS exec python3 -m "$@"
}

# need_value OPTION ARGS-LEFT: an option that takes a value has one.
need_value() { [ "$2" -ge 2 ] || usage "$1 needs a value"; }

# read_secret WHAT: sets SECRET: a line of stdin, which a terminal does not show.
read_secret() {
	SECRET=
	if [ -t 0 ]; then
		IFS= read -r -s -p "$1: " SECRET && echo >&2
	else
		IFS= read -r SECRET || true # the last line may have no end
		SECRET=${SECRET%$'\r'} SECRET=${SECRET#$'\xef\xbb\xbf'} # as Windows saves files
	fi
	[ -n "$SECRET" ] || usage "no $1 was given on stdin"
}

# The old way still works.
warn_secret_shown() { # WHAT
	say "warning: other users of this machine can see $1 on the command line; omit it there, and \
enter it at the prompt or pass it on stdin"
}

# hide_password ARGUMENT...: sets ARGUMENTS to them without --password P, and IMAP_PASSWORD to P, so
# that it is on the command line of no process that stays.
hide_password() {
	ARGUMENTS=()
	while [ $# -gt 0 ]; do
		case $1 in
		--password)
			need_value "$1" $#
			warn_secret_shown "the password"
			export IMAP_PASSWORD=$2
			shift
			;;
		--password=*)
			warn_secret_shown "the password"
			export IMAP_PASSWORD=${1#*=}
			;;
		*) ARGUMENTS+=("$1") ;;
		esac
		shift
	done
}

# A number of a TCP port, or an error that names the option.
check_port() {
	if ! [[ $2 =~ ^[0-9]{1,5}$ ]] || [ "$2" -lt 1 ] || [ "$2" -gt 65535 ]; then
		usage "$1: '$2' is not a port"
	fi
}

# What is asked again and again is asked without a process of its own, which would cost more than the
# answer.

listens() { { true <>"/dev/tcp/${1%:*}/${1##*:}"; } 2>/dev/null; } # HOST:PORT
port_in_use() { listens "127.0.0.1:$1"; }

# packages KIND...: the Debian packages of these kinds (ops/packages.txt), one a line.
packages() {
	local kind
	for kind in "$@"; do
		awk -v k="$kind" '$1 == k { print $2 }' "$ROOT/ops/packages.txt"
	done
}

# install_packages KIND...: install what is missing; quick if nothing is.
install_packages() {
	local missing=() p
	local have
	have=$(dpkg-query -W -f='${db:Status-Abbrev} ${Package}\n' 2>/dev/null |
		awk '$1 == "ii" { print $2 }')
	for p in $(packages "$@"); do
		grep -qxF "$p" <<<"$have" || missing+=("$p")
	done
	[ ${#missing[@]} -gt 0 ] || return 0
	say "installing ${missing[*]}"
	apt_install "${missing[@]}"
}

# apt_get ARGUMENT...: waits while another apt works, on a fresh machine its daily one. apt itself
# waits for one of its three locks only.
apt_get() {
	local root=() log end told=0
	uptime_read
	end=$((UPTIME + 600))
	[ "$(id -u)" -eq 0 ] || root=(sudo)
	log=$(mktemp)
	until "${root[@]}" env DEBIAN_FRONTEND=noninteractive LC_ALL=C \
		apt-get -o DPkg::Lock::Timeout=600 "$@" >"$log" 2>&1; do
		uptime_read
		if ! grep -q 'Could not get lock' "$log" || [ "$UPTIME" -ge $end ]; then
			cat "$log"
			rm -f "$log"
			return 1
		fi
		[ $told -eq 1 ] || say "another apt is running; waiting for it to finish"
		told=1
		sleep "${APT_PAUSE:-2}"
	done
	rm -f "$log"
}

apt_install() {
	local log
	umask 022 # for what packages make
	log=$(mktemp)
	if ! { apt_get update && apt_get install -y --no-install-recommends "$@"; } >"$log"; then
		tail -20 "$log" >&2
		rm -f "$log"
		die "apt could not install: $*"
	fi
	rm -f "$log"
}

# unpack_package PACKAGE DIR: download a package and unpack it there, without installing it.
unpack_package() {
	local tmp
	umask 022 # everybody may use it
	say "downloading $1"
	mkdir -p "$2"
	tmp=$(mktemp -d)
	if ! (cd "$tmp" && { apt-get download "$1" || { apt_get update &&
		apt-get download "$1"; }; } && dpkg-deb -x ./*.deb x) >"$tmp/log" 2>&1; then
		tail -5 "$tmp/log" >&2
		rm -rf "$tmp"
		die "apt-get could not download $1"
	fi
	cp -r "$tmp/x/." "$2"
	rm -rf "$tmp"
}

# etcd_binary NAME: prints the path of etcd or etcdctl. Debian's package starts a unit of its own
# on a normal machine, so it is never installed: what is missing is downloaded and unpacked.
etcd_binary() {
	local name=$1 package unpacked=$CACHE/etcd
	if [ -n "${ETCD_BIN-}" ] && [ -x "$ETCD_BIN/$name" ]; then
		echo "$ETCD_BIN/$name"
	elif [ -x "/usr/bin/$name" ]; then
		echo "/usr/bin/$name"
	else
		package=etcd-server
		[ "$name" = etcd ] || package=etcd-client
		[ -x "$unpacked/usr/bin/$name" ] || unpack_package "$package" "$unpacked" >&2
		echo "$unpacked/usr/bin/$name"
	fi
}

# CMake itself fails below such a directory, with words that don't say why.
check_root() {
	[[ $ROOT != *[\"\\\;]* ]] ||
		die "CMake cannot build in $ROOT: the path contains a double quote, a backslash or a semicolon"
}

# build PRESET [TARGET...]: configure and build quietly; the compiler's words only if it fails.
build() {
	local preset=$1 log
	shift
	check_root
	umask 022
	log=$ROOT/build/$preset.log
	mkdir -p "$ROOT/build"
	say "compiling the $preset build, which takes a few minutes the first time (log: $log)"
	if ! (cd "$ROOT" && cmake --preset "$preset" && cmake --build "build/$preset" \
		${1:+--target "$@"}) >"$log" 2>&1; then
		tail -30 "$log" >&2
		die "the $preset build failed; the full log is in $log"
	fi
}

# uptime_read: sets UPTIME, in seconds. Bash's SECONDS jumps when the clock is set.
uptime_read() {
	read -r UPTIME _ </proc/uptime
	UPTIME=${UPTIME%.*}
}

# wait_for SECONDS COMMAND...: until the command succeeds; false when the time is over.
wait_for() {
	local end tries=0 pause=0.05
	uptime_read
	end=$((UPTIME + $1))
	shift
	until "$@"; do
		uptime_read
		[ "$UPTIME" -lt $end ] || return 1
		[ $((++tries)) -lt 10 ] || pause=0.2 # who is waited for needs the processor himself
		sleep $pause
	done
}

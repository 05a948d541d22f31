# shellcheck shell=bash
# lib.sh: what the scripts in ops/ share. Sourced, never run.
#
# A script sets ME (its name for messages) before it sources this. Most then call `start`, and
# ops/python/tidemark/cli does the rest. One that must work without Python calls
# `help_if_asked "$@"`: the comment at its head is its --help.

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

TOOLCHAIN=$ROOT/build/toolchain # see need_toolchain
is_installed || [[ :$PATH: == *":$TOOLCHAIN/bin:"* ]] || PATH=$TOOLCHAIN/bin:$PATH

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
asks_for_help() {
	local a
	for a in "$@"; do
		[[ $a != -h && $a != --help ]] || return 0
	done
	return 1
}
help_if_asked() { if asks_for_help "$@"; then print_help && exit 0; fi; }

need_linux() {
	[[ $OSTYPE == linux* ]] ||
		die "Tidemark needs Linux; on this machine, run it in a container (see docs/containers.md)"
}

# Where Python finds what the scripts are made of.
PARTS=$ROOT/ops/python

# start COMMAND ARGUMENT...: from here on everything is Python, which a fresh machine may lack.
start() {
	if ! command -v python3 >/dev/null; then
		help_if_asked "$@" # a request for help installs nothing
		command -v apt-get >/dev/null || die "python3 is missing; install it and run the command again"
		say "installing python3"
		apt_install python3
	fi
	COMMAND=$(command_of NAME) ME=$ME PYTHONPATH=$PARTS exec python3 -m tidemark.cli "$@"
}

# need_value OPTION ARGS-LEFT: an option that takes a value has one.
need_value() { [ "$2" -ge 2 ] || usage "$1 needs a value"; }

# The old way still works.
warn_secret_shown() { # WHAT
	say "warning: other users of this machine can see $1 on the command line; omit it there, and \
enter it at the prompt or pass it on stdin"
}

# hide_password ARGUMENT...: sets ARGUMENTS to them without --password P, and IMAP_PASSWORD to P, so
# that it is on the command line of no process that stays.
hide_password() {
	ARGUMENTS=()
	if asks_for_help "$@"; then ARGUMENTS=(--help) && return; fi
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

has_apt() { command -v apt-get >/dev/null && command -v dpkg-query >/dev/null; }

# apt_candidate PACKAGE: prints the version that apt would install, or nothing.
apt_candidate() {
	LC_ALL=C apt-cache policy "$1" 2>/dev/null |
		awk '$1 == "Candidate:" && $2 != "(none)" { print $2 }'
}

listed_mirror() {
	# shellcheck disable=SC2016 # apt expands it
	apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p
}
# debian_mirror: prints the URL from which apt installs Debian's packages.
debian_mirror() {
	[ -n "$(listed_mirror)" ] || apt_get update >&2
	listed_mirror | grep . || die "apt has no Debian mirror on this machine"
}

# install_packages KIND...: install what is missing; quick if nothing is.
install_packages() {
	! has_apt || install_with_apt "$@"
	[[ " $* " != *" build "* ]] || need_toolchain
	has_apt || check_without_apt "$@" # It needs the compiler.
}

install_with_apt() { # KIND...
	local missing=() optional=() p
	local have
	have=$(dpkg-query -W -f='${db:Status-Abbrev} ${Package}\n' 2>/dev/null |
		awk '$1 == "ii" { print $2 }')
	for p in $(packages "$@"); do
		grep -qxF "${p%'?'}" <<<"$have" && continue
		if [[ $p == *'?' ]]; then optional+=("${p%'?'}"); else missing+=("$p"); fi
	done
	# On a fresh machine, apt knows no packages yet. A failure shows again in the installation.
	[ ${#missing[@]} -eq 0 ] || [ ${#optional[@]} -eq 0 ] || apt_get update >/dev/null || true
	for p in "${optional[@]}"; do
		[ -z "$(apt_candidate "$p")" ] || missing+=("$p")
	done
	[ ${#missing[@]} -gt 0 ] || return 0
	say "installing ${missing[*]}"
	install_without_services "${missing[@]}"
}

has_compiler() {
	${CC:-cc} -E -x c - <<<$'#if __GNUC__ < 16 && __clang_major__ < 22\n#error\n#endif' &>/dev/null
}
has_cmake() { cmake -P /dev/stdin <<<'cmake_minimum_required(VERSION 4.4)' &>/dev/null; }

# download_tool NAME PACKAGE: installs a package of conda-forge into $TOOLCHAIN/NAME.
download_tool() {
	command -v micromamba >/dev/null || die "building Tidemark needs GCC 16 and CMake 4.4, but this \
system's $1 is missing or older; install it, or install micromamba so that this command can download it"
	say "downloading $2 from conda-forge into $TOOLCHAIN"
	rm -rf "${TOOLCHAIN:?}/$1"
	mkdir -p "$TOOLCHAIN/bin"
	micromamba create -qy -p "$TOOLCHAIN/$1" --override-channels -c conda-forge "$2" >&2 ||
		die "micromamba could not install $2"
}

# conda-forge's GCC builds for its own libraries. This one uses the system's, and adds no RPATH.
download_gcc() {
	local name prefix=$TOOLCHAIN/gcc/bin/$HOSTTYPE-conda-linux-gnu
	download_tool gcc "gcc_impl_linux-${HOSTTYPE/x86_64/64}=16"
	sed -i 's/%{!static:-rpath [^}]*}//' "$TOOLCHAIN"/gcc/lib/gcc/*/16*/specs
	for name in gcc-ar gcc-ranlib gcov; do ln -sf "$prefix-$name" "$TOOLCHAIN/bin/$name"; done
	for name in gcc cc; do
		printf '#!/bin/bash\nexec %q --sysroot=/ "$@"\n' "$prefix-gcc" >"$TOOLCHAIN/bin/$name"
		chmod 755 "$TOOLCHAIN/bin/$name"
	done
}

# need_toolchain: Debian 12 and 13 have neither GCC 16 nor CMake 4.4. The machine's own are preferred.
need_toolchain() {
	(
		umask 022
		has_compiler || [ -n "${CC-}" ] || download_gcc
		has_cmake || {
			download_tool cmake cmake=4.4
			ln -sf "$TOOLCHAIN"/cmake/bin/{cmake,ctest} "$TOOLCHAIN/bin"
		}
	)
	hash -r
}

# is_present PROBE: a third word of ops/packages.txt.
is_present() {
	case $1 in
	*.pc) pkg-config --exists "${1%.pc}" ;;
	*.h)
		# shellcheck disable=SC2086 # the flags are words
		${CC:-cc} ${CPPFLAGS-} ${CFLAGS-} -E -x c - <<<"#include <$1>"
		;;
	*) command -v "$1" ;;
	esac >/dev/null 2>&1
}

# check_without_apt KIND...: on other systems nothing is installed. Lists what is missing, and fails.
check_without_apt() {
	local kind package probe missing=''
	while read -r kind package probe; do
		[[ " $* " == *" $kind "* ]] && [ -n "$probe" ] || continue
		is_present "$probe" || missing+=$'\n'"  $probe (Debian package: $package)"
	done <"$ROOT/ops/packages.txt"
	[ -z "$missing" ] || die "this system has no apt, so install these programs, libraries (.pc) and \
headers (.h) yourself, then run the command again:$missing"
}

as_root() { if [ "$(id -u)" -eq 0 ]; then "$@"; else sudo "$@"; fi; }

# Prints the files that start a service at boot, or that make Dovecot listen for a protocol.
service_switches() {
	local file
	for file in "${DPKG_ROOT-}"/etc/systemd/system/{multi-user,sockets}.target.wants/* \
		"${DPKG_ROOT-}"/etc/rc[2-5].d/S* "${DPKG_ROOT-}"/usr/share/dovecot/protocols.d/*; do
		if [ -L "$file" ] || [ -e "$file" ]; then echo "$file"; fi
	done
}

switch_off() { # FILE of service_switches
	local name=${1##*/}
	if [[ $1 == */rc?.d/* ]]; then
		as_root mv "$1" "${1%/*}/K${name#S}"
		return
	fi
	as_root rm -f "$1"
	# The machine's own policy-rc.d may have allowed the start.
	if [[ $1 == *.wants/* ]] && [ -d "${DPKG_ROOT-}/run/systemd/system" ]; then
		as_root systemctl stop "$name" || true
	fi
}

# install_without_services APT-ARGUMENT...: Debian starts the service of each new package, now and at
# every boot. Builds and tests need only the programs. Existing services stay as they are.
install_without_services() (
	policy=${DPKG_ROOT-}/usr/sbin/policy-rc.d
	before=$(service_switches)
	# shellcheck disable=SC2317 # the trap calls it
	undo() {
		if grep -qs TIDEMARK_NO_SERVICES "$policy"; then as_root rm -f "$policy"; fi
		service_switches | while IFS= read -r file; do
			grep -qxF "$file" <<<"$before" || switch_off "$file"
		done
	}
	trap undo EXIT
	# The policy applies only to this apt, so it does no harm if it is left behind.
	if [ ! -e "$policy" ]; then
		# shellcheck disable=SC2016 # the policy expands it
		printf '#!/bin/sh\n[ -z "$TIDEMARK_NO_SERVICES" ] || exit 101\n' |
			as_root tee "$policy" >/dev/null
		as_root chmod 755 "$policy"
	fi
	NO_SERVICES=1 apt_install "$@"
)

# apt_get ARGUMENT...: waits while another apt works, on a fresh machine its daily one. apt itself
# waits for one of its three locks only.
apt_get() {
	local log end told=0
	uptime_read
	end=$((UPTIME + 600))
	log=$(mktemp)
	until as_root env DEBIAN_FRONTEND=noninteractive LC_ALL=C TIDEMARK_NO_SERVICES="${NO_SERVICES-}" \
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
	has_apt || die "this system has no apt, so the Debian package $1 cannot be downloaded"
	umask 022 # everybody may use it
	say "downloading $1"
	mkdir -p "$2"
	tmp=$(mktemp -d)
	if ! (cd "$tmp" && { apt-get download "$1" || { apt_get update &&
		apt-get download "$1"; }; } && dpkg-deb -x ./*.deb x &&
		dpkg-deb -f ./*.deb Version >version) >"$tmp/log" 2>&1; then
		tail -5 "$tmp/log" >&2
		rm -rf "$tmp"
		die "apt-get could not download $1"
	fi
	cp -r --remove-destination "$tmp/x/." "$2" # also over a program that runs
	cp "$tmp/version" "$2/$1.version"
	rm -rf "$tmp"
}

# refresh_package PACKAGE DIR: unpack it again, if apt now offers another version than DIR has.
refresh_package() {
	local offered
	offered=$(apt_candidate "$1") || return 0
	[ -z "$offered" ] || [ "$offered" = "$(cat "$2/$1.version" 2>/dev/null)" ] ||
		(unpack_package "$1" "$2") || say "warning: continuing with the $1 that was downloaded earlier"
}

etcd_package() { if [ "$1" = etcd ]; then echo etcd-server; else echo etcd-client; fi; }

# given_etcd NAME: prints the path of etcd or etcdctl if the machine has its own; else fails.
given_etcd() {
	if [ -n "${ETCD_BIN-}" ] && [ -x "$ETCD_BIN/$1" ]; then
		echo "$ETCD_BIN/$1"
	elif [ -x "/usr/bin/$1" ]; then
		echo "/usr/bin/$1"
	else
		! has_apt && command -v "$1"
	fi
}

# etcd_binary NAME: prints the path of etcd or etcdctl. Debian's package starts a unit of its own
# on a normal machine, so it is never installed: what is missing is downloaded and unpacked.
etcd_binary() {
	local unpacked=$CACHE/etcd
	given_etcd "$1" && return
	if [ ! -x "$unpacked/usr/bin/$1" ]; then
		has_apt || die "$1 is missing; install etcd 3.4 or 3.5, or set ETCD_BIN to its directory"
		(umask 022 && mkdir -p "$unpacked")
	fi
	# Clusters that start together wait for one download.
	# shellcheck disable=SC2094 # the folder is opened only for the lock
	{
		flock 8
		[ -x "$unpacked/usr/bin/$1" ] || unpack_package "$(etcd_package "$1")" "$unpacked" >&2
	} 8<"$unpacked"
	echo "$unpacked/usr/bin/$1"
}

# refresh_etcd: brings the programs that etcd_binary has downloaded up to date.
refresh_etcd() {
	local name
	for name in etcd etcdctl; do
		if ! given_etcd $name >/dev/null && [ -x "$CACHE/etcd/usr/bin/$name" ]; then
			refresh_package "$(etcd_package $name)" "$CACHE/etcd" >&2
		fi
	done
}

# Prints the release of the operating system, such as debian12.
# shellcheck source=/dev/null
system_release() (. /etc/os-release 2>/dev/null && echo "${ID-}${VERSION_ID-}")

# discard_stale_build PRESET: after an upgrade of the operating system or the compiler, CMake would keep
# the old paths and versions, and new headers can be older than the objects.
discard_stale_build() {
	local stamp=$ROOT/build/$1/system-release now
	now="$(system_release || true) $(cc -dumpversion 2>/dev/null || true)"
	[ ! -e "$stamp" ] || [ "$(<"$stamp")" = "$now" ] || rm -rf "$ROOT/build/$1"
	mkdir -p "$ROOT/build/$1"
	echo "$now" >"$stamp"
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
	discard_stale_build "$preset"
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

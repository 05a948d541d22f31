"""table.py: which tests run where.

The modes of ops/test, the pieces of the long run and the list in tests/README.md follow from this
table. model.py explains its fields, and sets.py the kinds of tests. After a change, run
`ops/test --fix` and `ops/test --check`.
"""
from runner.commands import programs_of
from runner.model import EVERY, LONG, SHORT, Mode, Row, Stage, Table
from runner.sets import Compiles, Coverage, Fuzzers, Lint, Pytest, Script, Steps, Units

DAILY = ("quick", "full")
CI = ("ci",)

# ops/test has time for only one build, without sanitizers. Among the lanes, those that mostly wait
# have priority, and those that compute use the remaining CPU time.
MODES = {
    "quick": Mode("ops/test quick", "debug", omits=("slow", "ci", "thorough"),
                  lanes=((0, "lint gcc unit blackbox"),)),
    "full": Mode("ops/test", "debug", omits=("slow", "ci"),
                 lanes=((0, "cluster"),
                        (0, "verify crash damage blackbox_lossy etcd clients"),
                        (5, "blackbox"),
                        (5, "unit sim"))),
    "ci": Mode("ops/test ci", "asan", omits=("slow",), packages="build test lint package ci",
               lanes=((0, "variants"),
                      (0, "soak blackbox_variants size gates"),
                      (5, "unit crash"),
                      (3, "lint tsan blackbox"))),
    "long": Mode("ops/test long", "asan", packages="build test long"),
}

# Tests that need not pass anywhere, each with its reason. * stands for any text, and the names of
# the tests that a debian piece starts begin with "inside RELEASE: ".
EXCEPTIONS = {
    "*tests/blackbox/test_fetch_odd_mails.py::test_further_messages":
        "Its messages are optional, and not part of the repository.",
    "*tests/blackbox/test_sending_limits.py::test_a_flooded_alias_leaves_room_for_the_others"
    "[Postfix]":
        "This setup counts a copy only when it leaves, as cluster/test_mail_stack.py checks.",
    "inside trixie: tests/blackbox/test_import_providers.py::test_the_logins_with_a_real_server":
        "It needs Dovecot 2.3, and Debian 13 has 2.4.",
    "inside trixie: test_text_index: the_old_index_serves_until_the_new_one_is_ready":
        "Its old index has the Unicode tables of Debian 12, and others cause a rebuild.",
}

# Fuzzers that need not try FUZZ_INPUTS inputs, each with its own count and the reason.
FUZZ_INPUTS = 100_000
FEWER_INPUTS: dict[str, tuple[int, str]] = {}


def unpacked(package: str) -> str:
    """These packages would start services if they were installed."""
    return "[ -d build/{0} ] || unpack_package {0} build/{0}".format(package)


def files(folder: str, names: str) -> str:
    return " ".join("tests/%s/test_%s.py" % (folder, name) for name in names.split())


def soak(options: str) -> Script:
    return Script("tests/soak/run " + options, seconds=5400)


def sim(*options: str) -> Script:
    names = "storage bodies moves domains cold standby cluster".split()
    return Script(*("tests/sim/run " + o for o in options), seconds=3600,
                  programs=tuple("sim_" + name for name in names))


ETCD = ("refresh_etcd; etcd_binary etcd; etcd_binary etcdctl",)
CLANG = ("install_packages long",)
# Debian 13 has a separate package for promtool.
PROMETHEUS = (unpacked("prometheus"), unpacked("prometheus-alertmanager"),
              "[ -x build/prometheus/usr/bin/promtool ] || "
              "unpack_package promtool build/prometheus")
DEBUG_TOO = {"debug": programs_of("debug")}

FOUR_LOOPS = {"TIDEMARK_LOOPS": "4"}  # so that connections move between them at SELECT
LOSSY = {"TIDEMARK_ARGS": "--route lossy"}
# GLib's own allocator passes memory between threads under locks that TSan does not see.
TSAN = {"TSAN_OPTIONS": 'suppressions="{root}/tests/tsan.supp" halt_on_error=0 exitcode=66',
        "G_SLICE": "always-malloc"}

# These take about two thirds of the unit tests' time under ASan.
SLOW_UNITS = ("test_(snapshot|flagging|kv_trouble|readable|kv_rocksdb|generation|history"
              "|departures|index_merge|bulk_index|bulk|indexer|placer_disks|kv_large|emails"
              "|janitor|thousand|cold_rows|email_model)$")
UNITS_WITHOUT_THREADS = ("test_(imap_|place|tail|replica_wire|replica_stream|mail_|uidset|pages"
                         "|view|ring|config_|seal|etcd_json|storage_keys|lmtp_parse|readable)")
UNITS_WHERE_THREADS_MEET = ("test_inbox", "test_loop", "test_periodic", "test_ask",
                            "test_heartbeat", "test_transport", "test_transport_strangers",
                            "test_storage_log")
# Three nodes replicate small and large changes, fail over, rejoin by a snapshot, and stop.
CLUSTER_UNDER_TSAN = files("cluster", "threads index_copy") + """
    tests/cluster/test_large_bodies.py::test_large_and_small_messages_share_a_partition
    tests/cluster/test_large_bodies.py::test_an_upload_survives_the_death_of_a_replica
    tests/cluster/test_failures.py::test_the_owner_is_killed_under_idle
    tests/cluster/test_failures.py::test_the_owner_is_killed_under_an_append_of_20_mb
    tests/cluster/test_failures.py::test_a_paused_owner_comes_back_deposed"""
PURE_FOLDERS = ("server/imap/syntax", "storage/mail", "storage/query")
IDLE = {"jemalloc is linked": 'ldd "$TIDEMARKD" | grep libjemalloc',
        "idle connections": "tests/measure/measure idle",
        "idle connections with TLS": "tests/measure/measure idle --tls --connections 300"}
BLACKBOX = "tests/blackbox"

STAGES = (
    Stage("lint", "[Source code and pages](#lint)",
          Row(EVERY, Lint(with_server=("reference",)), needs=("install_packages lint",))),
    Stage("gates", "`ops/test` itself fails where it has no proof",
          Row(CI + LONG, Pytest("tests/gates", 2, has_server=False), "debug")),
    Stage("gcc", "GCC has no warnings",
          Row(EVERY, Compiles(), "debug"),
          Row(LONG, Compiles(), "fortified")),
    Stage("unit", "C functions, and the fuzz corpora",
          Row(DAILY + LONG, Units()),
          Row(CI, Units(omit=SLOW_UNITS), scope="most"),
          # Only this build unrolls the encoder and the decoder (storage/base/hot_messages.h).
          Row(LONG, Units(("test_encode",)), "release", scope="codecs")),
    Stage("blackbox", "One server over sockets",
          Row(DAILY + LONG, Pytest(BLACKBOX, 5), shares=4, env=FOUR_LOOPS),
          Row(CI, Pytest(BLACKBOX, 5, share="1/32"), scope="3%", env=FOUR_LOOPS)),
    Stage("blackbox_variants", "Its tests with the mark `ci`",
          Row(SHORT, Pytest(BLACKBOX, 4, only="ci"), "debug", env=FOUR_LOOPS)),
    Stage("blackbox_remote", "The same, routed as if to another node (`--route remote`)",
          Row(EVERY, Pytest(BLACKBOX, 4), shares=4, env={"TIDEMARK_ARGS": "--route remote"})),
    Stage("blackbox_lossy", "The same, with frames dropped and duplicated (`--route lossy`)",
          Row(SHORT, Pytest(files("blackbox", "model"), 4), scope="random sessions", env=LOSSY),
          Row(LONG, Pytest(files("blackbox", "append commands_store condstore fetch model qresync "
                                             "sessions"), 4), scope="some", env=LOSSY)),
    # The omitted files set up their own stores.
    Stage("blackbox_cold", "The same, with every body in an object store (`TIDEMARK_COLD=1`)",
          Row(EVERY, Pytest(BLACKBOX, 4, omit=files("blackbox", "cold_*"), without=("slow",)),
              shares=3, scope="most", env={"TIDEMARK_COLD": "1"})),
    # This build has no hooks, so the tests that need one skip themselves. Nor does it have the
    # driver of the omitted file.
    Stage("release", "The protocols and the limits of memory, on the build that users get",
          Row(EVERY, Pytest(BLACKBOX, 4, omit=files("blackbox", "object_stores")), "release",
              shares=2, env=FOUR_LOOPS),
          Row(LONG, Pytest(files("cluster", "binary every_node"), 2, by_file=True), "release",
              part="cluster", needs=ETCD)),
    Stage("verify", "The consistency checker rejects wrong histories",
          Row(EVERY, Pytest("tests/verify", 2))),
    Stage("bench", "The load generator rejects wrong results",
          Row(EVERY, Pytest("tests/bench", 2))),
    # Each test ends with a check of all that is stored, which is slow under ASan.
    Stage("crash", "`kill -9`, damaged files, failing and full disks",
          Row(SHORT, Pytest("tests/crash", 4), also_builds=DEBUG_TOO,
              env={"TIDEMARK_CHECKER": "{root}/build/debug/tidemarkd"}),
          Row(LONG, Pytest("tests/crash", 4), env={"TIDEMARK_CHECKER": ""})),
    Stage("damage", "[The table of damage](#the-table-of-damage)",
          Row(SHORT, Pytest("tests/damage", 2), "debug", needs=ETCD),
          Row(LONG, Pytest("tests/damage", 4), "debug", shares=2, needs=ETCD)),
    Stage("etcd", "The coordinator against a real etcd",
          Row(EVERY, Pytest("tests/etcd", 4), needs=ETCD,
              env={"ETCD_DRIVER": "{build}/etcd_driver"})),
    # The machines of tests/cluster/sites.py run the debug build.
    Stage("cluster", "Three and five nodes: failures, power cuts, upgrades, commands, the console, "
                     "the package",
          Row(SHORT, Pytest("tests/cluster", 4, by_file=True), needs=ETCD),
          Row(LONG, Pytest("tests/cluster", 2, by_file=True, omit=files("cluster", "matrix")),
              shares=8, needs=ETCD, also_builds=DEBUG_TOO)),
    Stage("variants", "The other tests with the mark `ci`",
          Row(SHORT, Pytest("tests/cluster tests/damage tests/etcd tests/verify " +
                            files("clients", "restic postfix"), 3, by_file=True, only="ci"),
              "debug", needs=ETCD)),
    Stage("matrix", "Every operator action, interrupted by every kind of failure",
          Row(LONG, Pytest(files("cluster", "matrix")), "release", shares=4, needs=ETCD)),
    Stage("chaos", "A cluster under random faults, with the consistency checker",
          Row(SHORT, Script("tests/chaos/run --seconds 60", seconds=960), needs=ETCD),
          Row(LONG, Script("tests/chaos/run --seconds 600", seconds=1500), needs=ETCD)),
    Stage("soak", "[All features together](#the-soak-test), under faults, an operator's work and "
                  "an upgrade",
          Row(SHORT, soak('--seconds 120 ${TEST_SEED:+--seed "$TEST_SEED"}'), "debug",
              scope="two minutes", needs=ETCD),
          Row(LONG, soak("--seconds 3600"), "release", "cluster", minutes=70, needs=ETCD),
          Row(LONG, soak("--seconds 1200 --layout witness"), "release", "witness", needs=ETCD),
          Row(LONG, soak("--seconds 300 --upgrade"), "debug", "upgrade", needs=ETCD),
          Row(LONG, soak("--seconds 1200"), "asan", "asan", needs=ETCD),
          Row(LONG, soak("--mistakes"), "debug", "mistakes", needs=ETCD)),
    Stage("sim", "Simulated storage, files of bodies and replication under crashes, rollbacks, "
                 "message loss and pauses",
          Row(DAILY, sim("plain 50"), "debug", scope="some seeds"),
          Row(LONG, sim("200"), "debug", "mistakes"),
          *(Row(LONG, sim(*("plain 1250 %d" % (2500 * k + first) for first in (1, 1251))), "debug",
                "%d/4" % (k + 1)) for k in range(4))),
    Stage("clients", "Real clients and libraries, Roundcube, restic, Postfix and Prometheus; "
                     "imapflow needs Node.js 26",
          Row(SHORT, Pytest(files("clients", "imaplib curl prometheus alertmanager postfix")),
              scope="some", needs=PROMETHEUS),
          Row(LONG, Pytest("tests/clients"), needs=(*PROMETHEUS, "install_packages client",
                                                    unpacked("fail2ban"), unpacked("nginx")))),
    Stage("size", "Memory per idle connection and per message",
          Row(SHORT, Steps(IDLE), "debug", scope="connections"),
          Row(LONG, Steps({**IDLE, "a million messages": "tests/measure/measure million",
                           "start with much mail": "tests/measure/measure start"}), "release")),
    Stage("counts", "Instructions per command",
          Row(EVERY, Script("tests/measure/counts", seconds=1800), "release", needs=CLANG)),
    Stage("clang", "Clang has no warnings",
          Row(EVERY, Compiles(), "fuzz", needs=CLANG)),
    Stage("fuzz", "The parsers under libFuzzer, each with at least {:,} inputs".format(FUZZ_INPUTS),
          Row(SHORT, Fuzzers(20, FUZZ_INPUTS, FEWER_INPUTS), "fuzz", needs=CLANG),
          Row(LONG, Fuzzers(180, FUZZ_INPUTS, FEWER_INPUTS), "fuzz", shares=2, minutes=45)),
    Stage("tsan", "Data races in units, one server and a cluster",
          Row(SHORT, Units(UNITS_WHERE_THREADS_MEET), "tsan", scope="some units", env=TSAN),
          Row(LONG, Pytest(files("blackbox", "sessions*"), without=("slow",)), "tsan", "server",
              env=TSAN),
          Row(LONG, Pytest(CLUSTER_UNDER_TSAN), "tsan", "cluster", needs=ETCD, env=TSAN),
          Row(LONG, Units(omit=UNITS_WITHOUT_THREADS), "tsan", shares=2, env=TSAN)),
    Stage("coverage", "The IMAP syntax, mail parsers and queries exceed 90 % of lines",
          Row(SHORT, Coverage((Units(),), 90, PURE_FOLDERS), "coverage"),
          Row(LONG, Coverage((Units(), Pytest(BLACKBOX, 4, without=("slow",))), 90, PURE_FOLDERS),
              "coverage", minutes=45)),
    Stage("arm64", "Built by Clang without Sieve, under qemu: the unit tests, and a server that "
                   "exchanges its data with this machine's",
          Row(LONG, Pytest("tests/arm64"), "debug", "server", needs=("tests/arm64/sysroot",),
              also_builds={"arm64": ("tidemarkd",)}),
          Row(LONG, Units(omit="test_sieve$"), "arm64", shares=3, needs=("tests/arm64/sysroot",))),
    Stage("debian", "The README's commands and the package on fresh Debian 12 and 13 systems, and "
                    "the upgrade between them; needs `micromamba`",
          *(Row(LONG, Pytest(files("debian", name), keyword=keyword, has_server=False), "debug",
                keyword or name, env={"TIDEMARKD": "/bin/false"})
            for name, keyword in (("readme", "bookworm"), ("readme", "trixie"), ("procedures", ""),
                                  ("packages", ""), ("tutorial", "")))),
    # The debug build plays the earlier release.
    Stage("containers", "[The image, Compose and the chart](../docs/containers.md#what-is-tested); "
                        "needs `micromamba`",
          Row(LONG, Pytest("tests/containers"), "debug",
              needs=("install_packages container", *ETCD))),
)

TABLE = Table(MODES, STAGES, EXCEPTIONS)

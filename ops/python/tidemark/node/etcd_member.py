"""etcd_member.py: the member of etcd on this machine, if it has one. Of a cluster's machines three
have one, or five."""
from __future__ import annotations

import json
import os
import re
import shutil

from tidemark.etcd import WITNESS_PREFIX, Etcd, Json, Member, Silent, at, voters
from tidemark.etcd_arguments import arguments
from tidemark.node.etcd_joining import join, promote
from tidemark.node.etcd_program import EtcdProgram, Version, parse_version, why_incompatible
from tidemark.machine import ETCD_CLIENT_PORT, ETCD_PEER_PORT, Machine, read, write
from tidemark.node.machine_certificates import MachineCertificates
from tidemark.messages import Trouble, complain, say
from tidemark.node.services import Services
from tidemark.waiting import wait_for

SERVICE = "tidemark-etcd"
PEER_OPTION = "--initial-advertise-peer-urls"
MEMBERS = 3  # so many there should be, and more in a cluster of seven machines
START_SECONDS = 60
REMOVE_SECONDS = 60  # etcd lets none go for some seconds after another one has come back
ASK_SECONDS = 5.0


def known_as(machine: Machine) -> str:
    """The URL for its others with which the member here was last started; empty: it never was."""
    words = read(os.path.join(machine.tls, "arguments")).split("\n")
    return words[words.index(PEER_OPTION) + 1] if PEER_OPTION in words[:-1] else ""


class EtcdMember:
    def __init__(self, services: Services, address: str) -> None:
        """`address`: by which the others reach this machine."""
        self.services, self.machine, self.address = services, services.machine, address
        self.client = "https://%s:%d" % (address, ETCD_CLIENT_PORT)
        self.peer = peer_url(address)
        prefix = WITNESS_PREFIX if self.machine.is_witness() else "tidemark-"
        self.name = prefix + re.sub("[^A-Za-z0-9.-]", "-", address)
        self.data = os.path.join(self.machine.etcd_data, "data")
        self.arguments = os.path.join(self.machine.tls, "arguments")
        self.program = EtcdProgram(self.machine)

    def etcd(self) -> Etcd:
        return etcd_of(self.machine)

    def cluster_version(self) -> Version:
        return parse_version(self.etcd().cluster_version())

    # ---- its process ----

    def has_begun(self) -> bool:
        """From then on etcd goes by what is on its disk."""
        return self.machine.has_etcd_data()

    def answers(self) -> bool:
        return Etcd([self.client], self.machine.tls, ASK_SECONDS).is_there()

    def known_urls(self) -> set[str]:
        """Returns the client URLs of all members, also without a quorum. The configuration is only
        the fallback, because it lacks a member that has just joined."""
        try:
            listed = self.etcd().ask(self.client, "cluster/member/list", {})["members"]
        except Silent:
            return set(self.machine.config.etcd_urls())
        return {url for m in listed for url in m.get("clientURLs", [])}

    def write_arguments(self, initial: str, state: str, token: str = "") -> None:
        """`state`: new, or existing."""
        lines = arguments(self.machine.tls, self.name, self.data, (self.client, self.peer), initial,
                          token or self.machine.uuid())
        write(self.arguments, "\n".join([*lines, "--initial-cluster-state", state]) + "\n")

    def keep(self) -> None:
        """If its disk is lost, it refuses to start with these, and neither creates another etcd
        nor takes part with nothing."""
        if self.has_begun():
            self.write_arguments("%s=%s" % (self.name, self.peer), "existing")

    def wait_ready(self) -> None:
        if not wait_for(START_SECONDS, self.answers):
            self.services.complain(SERVICE)

    def begin(self, token: str = "") -> None:
        """An etcd of its own."""
        self.write_arguments("%s=%s" % (self.name, self.peer), "new", token)
        self.services.start(SERVICE)
        self.wait_ready()
        self.keep()

    def forget(self) -> None:
        """What it knew is put aside."""
        self.services.end(SERVICE)
        lost = self.data + ".lost"
        shutil.rmtree(lost, ignore_errors=True)
        if os.path.isdir(self.data):
            os.rename(self.data, lost)

    # ---- one more, if there are too few ----

    def is_left(self) -> bool:
        """It has data here, but may have been replaced while this machine was away."""
        try:
            return at(self.etcd().members(), self.peer) is None
        except Silent:
            return False

    def clear(self) -> None:
        """One that has lost its disk goes first: it would be asked for what it does not know."""
        if self.has_begun():
            if self.is_left():
                self.forget()
            return
        self.give_up()

    def give_up(self) -> None:
        """A learner that never comes must not be in the way of another machine."""
        self.services.end(SERVICE)
        remove_member(self.machine, self.address)
        shutil.rmtree(self.data, ignore_errors=True)

    def check_version(self, wanted: int = MEMBERS) -> None:
        """Fails if etcd needs this machine as a new member, but would refuse its version."""
        if self.has_begun():
            return
        try:
            others = [m for m in voters(self.etcd().members()) if m.peer != self.peer]
            cluster = self.cluster_version()
        except Silent:
            return  # joining waits for etcd, and reports it
        if len(others) >= wanted or not why_incompatible(self.program.version(), cluster):
            return
        self.program.install_current()
        if why := why_incompatible(self.program.version(), cluster):
            raise Trouble("this machine cannot become an etcd member: %s, then run this command "
                          "again" % why)

    def grow(self, wanted: int = MEMBERS) -> None:
        self.follow_address()
        self.clear()
        self.check_version(wanted)
        initial = join(self.etcd(), self.name, self.peer, wanted)
        if initial:
            say("adding this machine as an etcd member")
            self.write_arguments(initial, "existing")
        elif at(self.etcd().members(), self.peer) is None:
            return  # there are enough
        self.services.start(SERVICE)
        try:
            promote(self.etcd(), self.peer)
        except Trouble as e:
            complain(str(e))
            if initial:
                self.give_up()
            self.services.complain(SERVICE)
        self.keep()

    # ---- its address ----

    def before(self) -> str:
        """The URL by which the others know it, if that is another one than now; else empty."""
        known = known_as(self.machine)
        return known if self.has_begun() and known != self.peer else ""

    def follow_address(self) -> None:
        """It moves to the address that the node has, which is known by then to be a good one."""
        before = self.before()
        member = at(self.etcd().members(), before) if before else None
        if member is None:
            return
        say("changing the address of this machine's etcd member to %s" % self.address)
        MachineCertificates(self.machine, self.address).make_anew()
        try:
            self.etcd().move(member, self.peer)
        except Silent as e:
            raise Trouble("etcd did not accept the new address of this machine's etcd member; try "
                          "again") from e
        self.keep()
        self.services.restart(SERVICE)
        self.wait_ready()


def etcd_of(machine: Machine) -> Etcd:
    return Etcd(machine.config.etcd_urls(), machine.tls, ASK_SECONDS)


def peer_url(host: str) -> str:
    return "https://%s:%d" % (host, ETCD_PEER_PORT)


def members_of(machine: Machine) -> list[Member]:
    """Empty, if etcd does not answer."""
    try:
        return etcd_of(machine).members()
    except Silent:
        return []


def witness_of(machine: Machine) -> str:
    """Returns the host of the cluster's witness, or an empty string."""
    return next((m.host for m in etcd_of(machine).members() if m.is_witness), "")


def node_rows(machine: Machine, removed: bool = False) -> dict[int, Json]:
    """Returns etcd's rows of the current nodes, or of the removed ones."""
    prefix = "/tidemark/%s/node/" % machine.uuid()
    rows = {int(key.removeprefix(prefix)): json.loads(value)
            for key, value in etcd_of(machine).below(prefix).items()}
    return {n: row for n, row in rows.items() if (row.get("state") == "removed") == removed}


def refresh_configuration(machine: Machine) -> None:
    """Where etcd is has changed; a running node learns it by itself."""
    urls = [m.client for m in members_of(machine) if m.client]
    if urls:
        machine.config.set_etcd_urls(urls)


def remove_member(machine: Machine, host: str) -> None:
    """The one at `host`, if there is one."""
    def is_gone() -> bool:
        try:
            member = at(etcd_of(machine).members(), peer_url(host))
            if member is not None:
                etcd_of(machine).remove(member)
            return True
        except Silent:
            return False
    if not wait_for(REMOVE_SECONDS, is_gone):
        raise Trouble("cannot remove the etcd member at %s; try again when etcd is responding" %
                      host)

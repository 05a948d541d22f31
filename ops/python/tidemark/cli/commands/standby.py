"""The table of ops/standby."""
from tidemark import options
from tidemark.cli.common import ADMIN, TOKEN, YES
from tidemark.cli.table import Command, Option, Verb

API = (ADMIN, TOKEN)
ADVERTISE = Option("--advertise", "HOST", """Become the first node of a new cluster, at this
                   address (default: the one given to `ops/node join`). Without an address, the
                   machine becomes a standalone server.""", options.host, "")
PROMOTED = """The last line on stdout is {"synced_ms":TIME,"lossless":BOOLEAN}, with the time in
    milliseconds since 1970."""

COMMAND = Command(
    "keep a copy of all mail at another site, and switch to it",
    (Verb("status", "show the standby's state and lag", "standby.main_site:status",
          """Works at both sites. The exit code is 3 unless the standby is following, undamaged
          and less than a minute behind.""", (), API,
          "The last line on stdout is the response to GET /standby of the admin API."),
     Verb("token", "print a token for `ops/node join --standby`", "standby.main_site:token",
          """Run it at the main site. The token lets one machine become the standby within the
          next hour.""", (),
          (Option("--advertise", "HOST", """An address at which the standby reaches this site;
                  may be repeated (default: those of all nodes, or a standalone server's host
                  name).""", options.host, dest="hosts", repeat=True), *API),
          'The last line on stdout is {"tokens":[".."]}.'),
     Verb("switch", "take over from a running main site, without loss", "standby.machine:switch",
          """Run it on the standby. It verifies and repairs the copy, stops the main site's changes,
          fetches and verifies the last ones, retires the main site, and starts serving mail.
          UIDVALIDITY stays the same. You can repeat an interrupted switch.""", (), (ADVERTISE,),
          PROMOTED + """ It also has `unreadable_count`, the number of messages that both sites
          have lost, and the first 1,000 of them in `unreadable`."""),
     Verb("promote", "take over after the loss of the main site", "standby.machine:promote",
          """Run it on the standby, after you have fenced the main site. It prints the time up to
          which it has all changes, gives every mailbox a new UIDVALIDITY, and starts serving
          mail. It refuses if its copy is incomplete.""", (),
          (ADVERTISE, Option("--force", "", """Take over although a node of the main site responds.
                             Fence that site first.""")),
          PROMOTED),
     Verb("resume", "cancel an unfinished switch", "standby.main_site:resume",
          "Run it at the main site, which then accepts changes again.", (),
          (Option("--force", "", """Resume even a retired site. First make sure that the standby
                  has not taken over, and that no switch is running."""), *API)),
     Verb("resync", "follow a main site that has lost changes", "standby.machine:resync",
          """Run it on the standby. It copies all partitions again, and then discards its
          previous copy, including any mail that the main site has lost.""", (), (YES,)),
     Verb("remove", "remove the standby", "standby.main_site:remove",
          """Run it at the main site. The standby loses its access, but keeps its copy, which
          erasures no longer cover.""", (), API)), usage_exit=2, empty_exit=2)

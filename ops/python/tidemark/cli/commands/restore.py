"""The table of ops/restore."""
from dataclasses import replace

from tidemark import programs
from tidemark.cli.common import ADMIN, IMAP_SERVER, INSECURE, TOKEN
from tidemark.cli.table import Command, Option, Verb, Word

COMMAND = Command(
    "restore folders, accounts or the whole server from a backup",
    (Verb("", "", "backup.restoring:run",
          """With account names, the command restores those accounts' messages into the running
          server. By default, it puts the messages into new folders such as "Restored
          2026-12-21 14.00/INBOX" and heals the unreadable originals. It prints a warning if
          the backup holds an earlier account that had the same name.

          With --to, the command restores all accounts and mail into the new data directory
          DATA, for a server that is stopped or on another machine. If no single node of the
          cluster held all accounts, the command merges the backups of several nodes. Every
          mailbox gets a new UIDVALIDITY, so that clients download it again.

          You can safely repeat an interrupted restore. The restored files are moved into DATA
          only when all of them are complete. If a message cannot be restored or read back, the
          command restores the others, names it and exits with 1.""",
          (Word("ACCOUNT", "names", repeat=True),),
          (Option("--list", "", "Print the times of all backups."),
           Option("--folder", "NAME", """Restore only this folder; may be repeated. "Work/*"
                  selects all subfolders of Work.""", repeat=True),
           Option("--at", "TIME", """Restore the state at this time: "2026-12-21 14:00",
                  "yesterday 14:00", "14:00" or "3h" (three hours ago). A time of day that is
                  still to come today means yesterday if that is at most 12 hours ago (default:
                  the newest backup)."""),
           Option("--into", "", """Restore into the original folders. Missing messages are
                  added as new messages; existing messages are read, and healed if necessary. A
                  deleted account is recreated with all its settings and aliases."""),
           Option("--domain", "NAME", """With --into: restore this domain with its settings,
                  keys, aliases and accounts; may be repeated.""", repeat=True),
           Option("--heal", "", """Restore nothing else: read the messages, and heal each
                  unreadable one from any backup that has it. It keeps its UID, its flags and
                  its EMAILID. --at only selects the backup that is tried first."""),
           Option("--flags", "", """Reset the flags (including read or unread) of the messages
                  in the original folders to their backed-up state. Without --into, nothing
                  else is changed."""),
           Option("--old-access", "", """Restore passwords, tokens, roles, blocks and shares
                  exactly as they were, instead of keeping later revocations. Use it if an
                  intruder made the later changes. It applies only to what the command
                  recreates: a server, an account or a folder.""", yields=True),
           Option("--to", "DATA", "Restore the whole server into this new data directory."),
           Option("--cluster", "ID", """With --to: use only the backups of this cluster or
                  standalone server. Without --cluster or --at, the command lists the
                  installations and stops if there are several.""", yields=True),
           Option("--incomplete", "", """With --to: continue even if the backups lack
                  partitions. Their accounts are then missing or outdated."""),
           Option("--from", "DIR", """The directory that ops/backup wrote (default:
                  /var/backups/tidemark); may be repeated if the nodes use different
                  directories.""", dest="source", repeat=True),
           IMAP_SERVER,
           ADMIN,
           replace(TOKEN, default=None),
           INSECURE,
           Option("--program", "FILE", "", default=programs.built_tidemarkd)),
          """The last line on stdout is JSON:
          {"accounts":N,"folders":..,"added":..,"changed":..,"bytes":..,
          "problems":[ACCOUNT,..],"healed":..,"not_restored":[TEXT,..]}, or with --to
          {"time":..,"data":..,"bytes":..,"nodes":N, "problems":[TEXT,..],"missing":[..]},
          where "missing" is as for ops/backup. Both also have "revocations":[TEXT,..],
          "returned_accounts":[NAME,..] and "revocations_until":TIME or null. With --list and
          --json, the output is
          {"backups":[{"time":..,"source":..,"complete":BOOLEAN},..]}, where "source" is the
          subdirectory of the node, and "complete" is null if that is unknown.""",
          forms=(
              "--list [--from DIR]",
              "ACCOUNT... [--folder NAME]... [--at TIME] [--into] [--flags] [option]...",
              "--domain NAME... --into [--at TIME] [option]...",
              "ACCOUNT... --heal [--folder NAME]... [--at TIME] [option]...",
              "--to DATA [--at TIME] [--cluster ID] [--from DIR]... [option]...")),),
    usage_exit=2,
    empty="specify the accounts to restore, --to or --list", abbreviations=True)

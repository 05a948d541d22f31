"""Backups and the tools that read them: ops/backup, ops/restore, ops/undelete and ops/rescue."""

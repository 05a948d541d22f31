"""The command ops/offsite: encrypted copies of the backup directory in a restic repository."""

"""The command ops/scrub: verifies a node's data, and finds the backups that can repair it."""

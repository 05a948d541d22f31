"""The commands for a standby site."""

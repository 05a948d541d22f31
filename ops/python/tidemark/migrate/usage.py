"""usage.py: the error for which the commands on migration and backups exit with 2."""


class Usage(Exception):
    """The options make no sense together."""

"""The table of commands. Each module defines COMMAND for the script of its name in ops/."""

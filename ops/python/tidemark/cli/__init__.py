"""The command line: one table, and the parser, help, completion and pages that follow from it."""

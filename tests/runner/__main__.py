import os
import sys

from runner import cli, table

os.chdir(os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__)))))
os.environ["PWD"] = os.getcwd()
sys.exit(cli.main(table.TABLE, sys.argv[1:]))

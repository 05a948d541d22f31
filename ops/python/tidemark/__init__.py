"""The Python code behind the scripts in ops/. Each subpackage holds related commands, and the
modules in this folder are shared by them. ops/lib.sh puts the package on the module path."""

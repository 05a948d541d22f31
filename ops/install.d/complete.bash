# shellcheck shell=bash
# bash: commands, verbs and options of tidemark, from its table; where a value follows, files.
_tidemark() {
	local before=("${COMP_WORDS[@]:1:COMP_CWORD-1}")
	mapfile -t COMPREPLY < <(compgen -W "$(tidemark --complete "${before[@]}" 2>/dev/null)" \
		-- "${COMP_WORDS[COMP_CWORD]}")
}
complete -o default -F _tidemark tidemark

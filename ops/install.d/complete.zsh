#compdef tidemark
# zsh: commands, verbs and options of tidemark, from its table; where a value follows, files.
local -a next
next=(${(f)"$(tidemark --complete "${(@)words[2,CURRENT-1]}" 2>/dev/null)"})
if (( $#next )); then compadd -a next; else _files; fi

# fish: commands, verbs and options of tidemark, from its table; where a value follows, files.
complete -c tidemark -a '(tidemark --complete (commandline -opc)[2..] 2>/dev/null)'

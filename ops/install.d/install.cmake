# install.cmake: what `cmake --install build/release` puts where, and ops/package into its package:
#
#	sbin/tidemarkd, bin/tidemark
#	lib/tidemark/               ops/ as in the checkout, without what builds; the load generator;
#	                            the worker for Sieve scripts; the plots of `status --html`
#	lib/systemd, lib/sysusers.d units, and the users that they run as
#	share/man, share/doc/tidemark, and completions for bash, zsh and fish
#
# /usr and /usr/local are the prefixes in which systemd looks for units.
set(SHARED lib/tidemark)
install(TARGETS tidemarkd RUNTIME DESTINATION sbin)
install(TARGETS bench RUNTIME DESTINATION ${SHARED})
if(TARGET tidemark-sieve)
	install(TARGETS tidemark-sieve RUNTIME DESTINATION ${SHARED} OPTIONAL)
endif()
install(DIRECTORY ops DESTINATION ${SHARED} USE_SOURCE_PERMISSIONS
	PATTERN __pycache__ EXCLUDE PATTERN install.d EXCLUDE PATTERN loadgen EXCLUDE
	PATTERN containers EXCLUDE
	PATTERN "*.service" EXCLUDE
	PATTERN "*.timer" EXCLUDE
	PATTERN "*.md" EXCLUDE
	REGEX "/ops/(test|package|coverage.py)$" EXCLUDE)
install(FILES server/console/pages/plots.js server/console/pages/plots.css
	DESTINATION ${SHARED}/server/console/pages)
# The pages of ops/ forward the links of earlier releases to docs/.
foreach(page ops replication storage tests tests/mail)
	file(GLOB pages CONFIGURE_DEPENDS ${page}/*.md)
	install(FILES ${pages} DESTINATION share/doc/tidemark/${page})
endforeach()
install(FILES README.md ARCHITECTURE.md CHANGELOG.md CONTRIBUTING.md SECURITY.md
	DESTINATION share/doc/tidemark)
install(DIRECTORY docs DESTINATION share/doc/tidemark)
install(DIRECTORY ops/examples DESTINATION share/doc/tidemark/ops PATTERN __pycache__ EXCLUDE)
install(FILES ops/install.d/sysusers.conf DESTINATION lib/sysusers.d RENAME tidemark.conf)
install(FILES ops/install.d/complete.bash DESTINATION share/bash-completion/completions
	RENAME tidemark)
install(FILES ops/install.d/complete.zsh DESTINATION share/zsh/vendor-completions RENAME _tidemark)
install(FILES ops/install.d/complete.fish DESTINATION share/fish/vendor_completions.d
	RENAME tidemark.fish)
install(CODE "set(HERE \"${CMAKE_SOURCE_DIR}/ops\")")
install(SCRIPT ops/install.d/made.cmake)

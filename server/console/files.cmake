# files.cmake: embeds the console's pages and Debian's Chart.js in tidemarkd (files.c).
find_file(CHART_JS chart.min.js PATHS /usr/share/javascript/chart.js NO_CMAKE_FIND_ROOT_PATH REQUIRED)
file(GLOB CONSOLE_PAGES CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/pages/*)
set(CONSOLE_FILES ${CMAKE_BINARY_DIR}/gen/console_files.inc)
add_custom_command(OUTPUT ${CONSOLE_FILES} VERBATIM
	DEPENDS ${CMAKE_CURRENT_LIST_DIR}/embed.py ${CONSOLE_PAGES} ${CHART_JS}
	COMMAND ${PYTHON3} ${CMAKE_CURRENT_LIST_DIR}/embed.py ${CONSOLE_FILES} ${CONSOLE_PAGES}
		${CHART_JS})
add_custom_target(console_files DEPENDS ${CONSOLE_FILES})
add_dependencies(tm_server_console console_files)
add_dependencies(generated_sources console_files)
set_source_files_properties(${CMAKE_CURRENT_LIST_DIR}/files.c PROPERTIES
	COMPILE_OPTIONS -Wno-overlength-strings OBJECT_DEPENDS ${CONSOLE_FILES})

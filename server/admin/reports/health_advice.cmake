# health_advice.cmake: embeds the table of advice in tidemarkd (health_advice.c).
set(ADVICE_FILE ${CMAKE_SOURCE_DIR}/ops/python/tidemark/health_advice.json)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${ADVICE_FILE})
file(READ ${ADVICE_FILE} ADVICE_HEX HEX)
string(REGEX REPLACE "(..)" "0x\\1," ADVICE_BYTES "${ADVICE_HEX}")
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/gen/health_advice.inc CONTENT "${ADVICE_BYTES}\n")

# made.cmake: what `cmake --install` makes on the way: links, units that name this prefix, and manual
# pages. HERE is ops/ of the checkout.
set(TO "$ENV{DESTDIR}${CMAKE_INSTALL_PREFIX}")

file(MAKE_DIRECTORY "${TO}/bin" "${TO}/lib/systemd/system")
file(CREATE_LINK ../lib/tidemark/ops/tidemark "${TO}/bin/tidemark" SYMBOLIC)
file(CREATE_LINK ../../sbin/tidemarkd "${TO}/lib/tidemark/tidemarkd" SYMBOLIC)

foreach(unit tidemarkd.service tidemark-etcd.service tidemark-members.service
	tidemark-members.timer tidemark-backup.service tidemark-backup.timer tidemark-offsite.service)
	file(READ "${HERE}/systemd/${unit}" text)
	string(REGEX REPLACE "/usr/(sbin/tidemarkd|bin/tidemark|lib/tidemark|share)"
		"${CMAKE_INSTALL_PREFIX}/\\1" text "${text}")
	file(WRITE "${TO}/lib/systemd/system/${unit}" "${text}")
endforeach()

execute_process(COMMAND python3 "${HERE}/install.d/manual.py" "${TO}/bin/tidemark"
	"${TO}/sbin/tidemarkd" "${TO}/share/man" COMMAND_ERROR_IS_FATAL ANY)

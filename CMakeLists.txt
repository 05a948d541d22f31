cmake_minimum_required(VERSION 4.4)
project(tidemark VERSION 0.16.0 LANGUAGES C)

if(NOT (CMAKE_C_COMPILER_ID STREQUAL GNU AND CMAKE_C_COMPILER_VERSION VERSION_GREATER_EQUAL 16 OR
		CMAKE_C_COMPILER_ID STREQUAL Clang AND CMAKE_C_COMPILER_VERSION VERSION_GREATER_EQUAL 22))
	message(FATAL_ERROR "Tidemark needs GCC 16 or Clang 22, but ${CMAKE_C_COMPILER} has version "
		"${CMAKE_C_COMPILER_VERSION}. See docs/install.md, and then configure with --fresh.")
endif()
set(CMAKE_C_STANDARD 23)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
find_package(PkgConfig REQUIRED)
find_program(CCACHE ccache)
if(CCACHE)
	# Without the first setting, ccache preprocesses each new file twice. Without the second, it
	# ignores the files that use a precompiled header.
	set(CMAKE_C_COMPILER_LAUNCHER env CCACHE_DEPEND=1 CCACHE_SLOPPINESS=pch_defines,time_macros
		${CCACHE})
endif()

option(TIDEMARK_WERROR "warnings are errors (CI)" OFF)
option(TIDEMARK_SANITIZE_ADDRESS "ASan and UBSan" OFF)
option(TIDEMARK_SANITIZE_THREAD "TSan" OFF)
option(TIDEMARK_FUZZ "build the libFuzzer targets (clang)" OFF)
option(TIDEMARK_COVERAGE "count lines" OFF)
option(TIDEMARK_PCH "precompile the system headers, which hides missing includes" OFF)
option(TIDEMARK_SIEVE "build the Sieve worker if Dovecot 2.3 or 2.4 is installed" ON)
option(TIDEMARK_HOOKS "crash points, disk faults and compiled-in mistakes (tests only)" OFF)

add_compile_definitions(_GNU_SOURCE)
add_compile_options(-Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wsign-conversion -Wswitch-enum
	-Wstrict-prototypes -Wmissing-prototypes -Wmissing-declarations -Wold-style-definition
	-Wformat=2 -Wcast-qual -Wpointer-arith -Wwrite-strings -Wvla -Wundef -Wdouble-promotion
	-Wimplicit-fallthrough -Wnull-dereference -fno-omit-frame-pointer -g)
if(CMAKE_C_COMPILER_ID STREQUAL GNU)
	add_compile_options(-Wduplicated-cond -Wlogical-op)
	# Without this option, { 0 } clears only the first member of a union.
	add_compile_options(-fzero-init-padding-bits=unions)
else()
	# clang looks into protobuf-c's INIT macros (gcc does not), and dislikes assert(!"why") and
	# constants of an enum beside a double.
	add_compile_options(-Wno-cast-qual -Wno-string-conversion -Wno-enum-float-conversion)
endif()
# Not every compiler asks for this ID, which the metric tidemark_build_info reports.
add_link_options(-Wl,--build-id)
# A missing row in the tables of ops, records and reads is an error in every build.
add_compile_options(-Werror=switch-enum)
if(TIDEMARK_WERROR)
	add_compile_options(-Werror)
	# These warnings depend on the optimizer and differ between versions. They are errors only with
	# the version that CI uses.
	if(CMAKE_C_COMPILER_ID STREQUAL GNU AND CMAKE_C_COMPILER_VERSION VERSION_GREATER_EQUAL 17)
		foreach(warning array-bounds dangling-pointer format-overflow format-truncation
				maybe-uninitialized nonnull null-dereference restrict stringop-overflow
				stringop-overread stringop-truncation use-after-free)
			add_compile_options(-Wno-error=${warning})
		endforeach()
	endif()
endif()
if(TIDEMARK_SANITIZE_ADDRESS)
	# Not position-independent: else each of a thousand starts moves the names of all variables.
	add_compile_options(-fsanitize=address,undefined -fno-sanitize-recover=all -fno-pie)
	add_link_options(-fsanitize=address,undefined -no-pie)
elseif(TIDEMARK_SANITIZE_THREAD)
	add_compile_options(-fsanitize=thread)
	add_link_options(-fsanitize=thread)
elseif(TIDEMARK_COVERAGE)
	add_compile_options(--coverage -O0)
	add_link_options(--coverage)
else()
	add_compile_options(-fstack-protector-strong -fstack-clash-protection -fPIE -fno-plt)
	# A level that the compiler (Ubuntu's) or CFLAGS set is kept.
	include(CheckSymbolExists)
	set(CMAKE_REQUIRED_FLAGS -O2)
	check_symbol_exists(_FORTIFY_SOURCE stddef.h HAS_FORTIFY_SOURCE)
	if(NOT HAS_FORTIFY_SOURCE)
		add_compile_options($<$<NOT:$<CONFIG:Debug>>:-D_FORTIFY_SOURCE=2>)
	endif()
	add_link_options(-pie -Wl,-z,relro,-z,now,--as-needed)
endif()
# A compiler that is not the system's own has newer sanitizers than the loader would find.
if(CMAKE_C_COMPILER_ID STREQUAL GNU AND (TIDEMARK_SANITIZE_ADDRESS OR TIDEMARK_SANITIZE_THREAD))
	execute_process(COMMAND ${CMAKE_C_COMPILER} -print-file-name=libasan.so
		OUTPUT_VARIABLE LIBASAN OUTPUT_STRIP_TRAILING_WHITESPACE)
	file(REAL_PATH ${LIBASAN} LIBASAN)
	cmake_path(GET LIBASAN PARENT_PATH CMAKE_BUILD_RPATH)
endif()
if(TIDEMARK_FUZZ)
	add_compile_options(-fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=all)
	add_link_options(-fsanitize=address,undefined) # what is built beside the targets
endif()
if(TIDEMARK_HOOKS)
	add_compile_definitions(TIDEMARK_HOOKS=1)
else()
	add_compile_definitions(TIDEMARK_HOOKS=0)
endif()
# About 200 programs are linked for the tests. mold takes the least time, and Ninja already keeps
# all cores busy.
find_program(MOLD ld.mold)
if(MOLD AND CMAKE_BUILD_TYPE STREQUAL Debug)
	add_link_options(-fuse-ld=mold -Wl,--no-threads)
	# mold 1.10 has two faults with segments that happen to meet a page boundary: RELRO includes
	# an unmapped page, or the layout changes with the number of segments and the link never ends.
	# Neither occurs if every segment begins a page. Keep RELRO: without it, the Sieve worker
	# crashes if mold 2.37 has linked it.
	execute_process(COMMAND ${MOLD} --version OUTPUT_VARIABLE MOLD_VERSION)
	if(MOLD_VERSION MATCHES "^mold 1\\.")
		add_link_options(-Wl,-z,separate-loadable-segments)
	elseif(CMAKE_C_COMPILER_ID STREQUAL GNU)
		# mold 2.37 cannot parse the scripts with which GCC 16 links these two libraries.
		add_link_options(-static-libgcc -fno-link-libatomic)
	endif()
endif()
# Functions and lines are named everywhere; variables, which take a fifth of the time to compile, are
# for debuggers, which have the debug build.
if(TIDEMARK_SANITIZE_ADDRESS OR TIDEMARK_SANITIZE_THREAD OR CMAKE_BUILD_TYPE STREQUAL Release)
	add_compile_options(-g1)
endif()
# Link-time optimization inlines the many small functions that a command calls in other files.
option(TIDEMARK_LTO "link-time optimization of the release build (GCC)" ON)
if(TIDEMARK_LTO AND CMAKE_BUILD_TYPE STREQUAL Release AND CMAKE_C_COMPILER_ID STREQUAL GNU)
	set(CMAKE_INTERPROCEDURAL_OPTIMIZATION ON)
	set(TEST_PROGRAM EXCLUDE_FROM_ALL) # each would take up to a minute to link
endif()
# Asserts stay on in every build: no NDEBUG.
set(CMAKE_C_FLAGS_RELEASE "-O2")
# The debug build optimizes only the modules in which the tests spend much time (HOT_MODULES).
if(TIDEMARK_SANITIZE_ADDRESS OR TIDEMARK_SANITIZE_THREAD OR TIDEMARK_FUZZ)
	set(CMAKE_C_FLAGS_DEBUG "-O1")
else()
	set(CMAKE_C_FLAGS_DEBUG "")
	if(CMAKE_BUILD_TYPE STREQUAL Debug AND NOT TIDEMARK_COVERAGE)
		set(HOT_MODULES storage/base storage/mail)
	endif()
	if(CMAKE_BUILD_TYPE STREQUAL Debug AND CMAKE_C_COMPILER_ID STREQUAL GNU)
		add_compile_options(-Wno-maybe-uninitialized) # It is unreliable without the optimizer.
	endif()
endif()

pkg_check_modules(LIBS REQUIRED IMPORTED_TARGET libuv openssl zlib glib-2.0 gmime-3.0 libgsasl
	libprotobuf-c rocksdb jansson libcurl yaml-0.1 libxxhash nanomsg libargon2 nettle
	cjose libcdb liboath libqrencode libidn2 liblz4 libzstd ldap)
# Later versions of GLib deprecate functions whose replacements Debian 12 does not have.
if(LIBS_glib-2.0_VERSION VERSION_GREATER_EQUAL 2.75)
	add_compile_definitions(GLIB_VERSION_MIN_REQUIRED=GLIB_VERSION_2_74)
endif()
find_library(ROARING roaring REQUIRED)
find_library(CRYPT crypt REQUIRED)
find_library(ZXCVBN zxcvbn REQUIRED)
find_library(JEMALLOC jemalloc)

# The schemas: C is generated into the build tree.
find_program(PROTOC_C protoc-c REQUIRED)
file(GLOB PROTOS CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/proto/*.proto)
foreach(proto ${PROTOS})
	get_filename_component(name ${proto} NAME_WE)
	set(out ${CMAKE_BINARY_DIR}/gen/proto/${name}.pb-c)
	add_custom_command(OUTPUT ${out}.c ${out}.h
		COMMAND ${PROTOC_C} --proto_path=${CMAKE_SOURCE_DIR} --c_out=${CMAKE_BINARY_DIR}/gen
			proto/${name}.proto
		DEPENDS ${PROTOS} VERBATIM)
	list(APPEND PROTO_OUT ${out}.c)
endforeach()
# The descriptors of the fields, for storage/base/hot_messages.h.
set(PROTO_FIELDS ${CMAKE_BINARY_DIR}/gen/proto/fields.inc)
add_custom_command(OUTPUT ${PROTO_FIELDS} VERBATIM DEPENDS ${PROTO_OUT}
	COMMAND sed -n -e "/^#include/w ${PROTO_FIELDS}"
		-e "/^static const ProtobufCFieldDescriptor/,/^}/w ${PROTO_FIELDS}" ${PROTO_OUT})
file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/gen)
add_custom_target(proto_sources DEPENDS ${PROTO_OUT} ${PROTO_FIELDS})
add_library(tm_proto STATIC ${PROTO_OUT})
add_dependencies(tm_proto proto_sources)
target_compile_options(tm_proto PRIVATE -w)
if(TIDEMARK_FUZZ) # protobuf-c calls each message's init function through one pointer type.
	target_compile_options(tm_proto PRIVATE -fno-sanitize=function)
endif()
target_include_directories(tm_proto SYSTEM PUBLIC ${CMAKE_BINARY_DIR}/gen)
target_link_libraries(tm_proto PUBLIC PkgConfig::LIBS)

# GLib's headers take longer to compile than most of our files.
if(TIDEMARK_PCH)
	file(CONFIGURE OUTPUT gen/system_headers.c CONTENT "typedef int not_empty;\n")
	add_library(system_headers OBJECT ${CMAKE_BINARY_DIR}/gen/system_headers.c)
	target_link_libraries(system_headers PRIVATE PkgConfig::LIBS)
	set(SYSTEM_HEADERS <glib.h> <protobuf-c/protobuf-c.h> <stdio.h> <stdlib.h> <string.h>)
	target_precompile_headers(system_headers PRIVATE ${SYSTEM_HEADERS})
endif()
# The target must have the default level of optimization.
function(use_precompiled_headers target)
	if(TIDEMARK_PCH)
		target_precompile_headers(${target} REUSE_FROM system_headers)
	endif()
endfunction()

# Each source folder is a static library, declared by room(). Its files may include headers of their
# own folder, of storage/base, of proto and of the folders listed after USES. tests/lint/includes
# enforces these lines. server/main, the program, may include everything.
function(room dir)
	cmake_parse_arguments(R "" "" "USES" ${ARGN})
	string(REPLACE "/" "_" name tm_${dir})
	file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${dir}/*.c)
	add_library(${name} STATIC ${sources})
	target_include_directories(${name} PUBLIC ${CMAKE_SOURCE_DIR})
	if(dir IN_LIST HOT_MODULES)
		target_compile_options(${name} PRIVATE -O1)
	else()
		use_precompiled_headers(${name})
	endif()
	foreach(used storage/base ${R_USES})
		if(NOT used STREQUAL dir)
			string(REPLACE "/" "_" used tm_${used})
			target_link_libraries(${name} PUBLIC ${used})
		endif()
	endforeach()
	target_link_libraries(${name} PUBLIC tm_proto PkgConfig::LIBS ${ROARING} ${CRYPT} ${ZXCVBN}
		pthread m)
endfunction()
room(storage/base)
if(TIDEMARK_SANITIZE_THREAD)
	target_sources(tm_storage_base PRIVATE tests/lib/tsan_glib.c)
	foreach(name async_queue_push async_queue_push_front async_queue_timeout_pop
			async_queue_try_pop atomic_rc_box_release atomic_rc_box_release_full
			thread_pool_new thread_pool_push thread_pool_free)
		target_link_options(tm_storage_base INTERFACE -Wl,--wrap=g_${name})
	endforeach()
	set_source_files_properties(tests/lib/tsan_glib.c PROPERTIES
		COMPILE_OPTIONS "-Wno-missing-prototypes;-Wno-missing-declarations")
endif()
room(storage/mail)
# Names of characters in HTML, which Python knows.
find_program(PYTHON3 python3 PATHS /usr/bin NO_DEFAULT_PATH REQUIRED)
set(HTML_NAMES ${CMAKE_BINARY_DIR}/gen/html_names.inc)
add_custom_command(OUTPUT ${HTML_NAMES} VERBATIM DEPENDS storage/mail/html_names.py
	COMMAND ${PYTHON3} ${CMAKE_SOURCE_DIR}/storage/mail/html_names.py ${HTML_NAMES})
add_custom_target(html_names DEPENDS ${HTML_NAMES})
add_dependencies(tm_storage_mail html_names)
# All that tests/lint/clang-tidy needs of a build.
add_custom_target(generated_sources)
add_dependencies(generated_sources html_names proto_sources)
room(storage/query USES storage/mail)
room(server/imap/syntax USES storage/mail storage/query)
room(server/config USES storage/objects)
room(storage/objects)
room(storage/pack)
room(storage/cold USES storage/objects storage/pack)
room(storage/kv)
# RocksDB's C header does not state its version.
string(REGEX MATCH "^[0-9]+" ROCKSDB_MAJOR "${LIBS_rocksdb_VERSION}")
set_source_files_properties(storage/kv/rocks_copy.c storage/kv/rocks_scan.c PROPERTIES
	COMPILE_DEFINITIONS ROCKSDB_MAJOR=${ROCKSDB_MAJOR})
room(storage/bodies USES storage/kv)
room(storage/log USES storage/kv storage/bodies)
room(storage/state USES storage/kv storage/bodies storage/log storage/cold)
room(storage/index USES storage/kv storage/mail)
room(storage/mailbox)
room(storage/change USES storage/mailbox storage/log)
room(storage/read USES storage/mailbox storage/state storage/index storage/mail storage/query)
room(storage/indexer USES storage/kv storage/state storage/index storage/mail storage/mailbox
	storage/objects storage/read)
room(storage/datadir USES storage/kv storage/bodies storage/log storage/state storage/indexer
	storage/objects storage/cold)
room(storage/check USES storage/kv storage/bodies storage/state storage/datadir)
room(storage/scrub USES storage/kv storage/bodies storage/log storage/state storage/index
	storage/indexer storage/datadir)
room(storage/backup USES storage/kv storage/bodies storage/log storage/state storage/datadir
	storage/scrub)
room(storage/erase USES storage/kv storage/bodies storage/log storage/state storage/datadir
	storage/backup storage/scrub)
room(storage/packer USES storage/state storage/mail storage/objects storage/pack)
room(replication/coordinator)
room(replication/replica USES replication/coordinator storage/log)
room(replication/transport USES replication/coordinator)
room(replication/placement USES replication/coordinator)
room(replication/snapshot USES replication/coordinator replication/transport
	storage/datadir storage/index storage/kv storage/log storage/state)
room(replication/standby USES storage/datadir storage/erase storage/kv storage/log storage/read
	storage/scrub storage/state storage/bodies)
room(replication/partition USES replication/standby
	replication/coordinator replication/replica replication/transport
	replication/placement replication/snapshot storage/datadir storage/indexer storage/kv
	storage/log storage/state storage/mailbox storage/change storage/read storage/erase
	storage/scrub storage/packer storage/objects storage/backup)
room(replication/router USES replication/partition replication/coordinator replication/transport
	storage/change storage/mail)
room(replication/packer USES replication/partition replication/router storage/objects storage/pack
	storage/packer storage/cold)
room(replication USES replication/packer storage/packer replication/coordinator replication/replica replication/transport
	replication/placement replication/snapshot replication/partition replication/router
	storage/datadir storage/kv storage/log storage/state storage/mailbox storage/change storage/read
	storage/scrub storage/bodies storage/indexer)
room(server/net USES server/config)
room(server/users)
room(server/front USES replication/router)
room(server/directory USES server/front storage/change replication/router)
room(server/auth USES server/directory server/front server/net server/config server/users storage/change
	storage/mail)
room(server/addresses USES server/auth server/directory server/front server/config storage/mail)
room(server/sending USES server/directory server/front server/config)
room(server/dialog USES server/directory server/front server/auth server/net server/imap/syntax server/config
	replication/router storage/change storage/query)
room(server/jobs USES server/directory server/front server/config storage/query storage/erase
	storage/change server/auth storage/mail replication/router server/addresses)
room(server/spam USES server/front server/config server/dialog storage/query)
room(server/relay)
room(server/keys USES server/directory server/front server/net server/config storage/change)
room(server/push USES server/auth server/config)
room(server/imap/session USES server/dialog server/front server/auth server/net server/imap/syntax
	server/config replication/router storage/query)
# session.h compiles only in targets that link to this library, so other protocols cannot use it.
target_compile_definitions(tm_server_imap_session PUBLIC TIDEMARK_USES_IMAP_SESSION)
room(server/imap/command USES server/dialog server/front server/imap/session server/auth
	server/imap/syntax storage/mail storage/query server/config replication/router)
room(server/sieve USES server/front server/auth replication/router)
room(server/lmtp USES server/front server/net server/dialog server/auth server/users server/sieve
	server/config server/relay server/imap/syntax storage/mail replication/router
	server/addresses)
room(server/managesieve USES server/front server/net server/dialog server/auth server/config
	server/sieve replication/router)
room(server/pop3 USES server/front server/net server/dialog server/auth server/imap/syntax
	storage/mail server/config replication/router)
room(server/mta USES server/front server/net server/dialog server/auth server/config
	server/directory storage/change replication/router server/addresses server/sending)
room(server/http USES server/front server/net server/dialog server/auth server/config)
room(server/autoconfig USES server/http server/front server/config)
room(server/jmap/form USES storage/mail)
room(server/jmap/call USES server/jmap/form server/front server/net server/dialog server/auth
	server/http server/config server/sieve storage/mail replication/router)
room(server/jmap/mail USES server/jmap/form server/jmap/call server/front server/dialog server/config
	server/auth server/imap/syntax storage/mail storage/query replication/router
	server/addresses)
room(server/jmap/send USES server/jmap/form server/jmap/call server/jmap/mail server/front
	server/dialog server/auth server/config server/sieve server/relay storage/mail
	replication/router server/addresses server/sending)
room(server/jmap/script USES server/jmap/form server/jmap/call server/front server/sieve)
room(server/jmap USES server/jmap/form server/jmap/call server/jmap/mail server/jmap/send
	server/jmap/script server/front server/net server/dialog server/auth server/http server/config
	server/sieve server/push server/directory server/autoconfig storage/change storage/mail
	replication/router)
room(server/admin USES server/http server/net server/front server/dialog server/jobs server/auth
	server/config server/directory storage/change)
room(server/admin/reports USES server/admin server/http server/front server/dialog server/jobs
	server/auth server/config server/directory server/imap/syntax server/sieve server/push
	storage/change server/sending)
room(server/standby USES server/admin server/config server/directory server/front
	replication/partition replication/standby storage/log storage/scrub storage/change)
room(server/admin/routes USES server/standby replication/standby
	server/admin server/keys server/admin/reports server/http server/front
	server/dialog server/jobs server/auth server/config server/directory server/imap/syntax
	server/sieve server/push server/jmap/send storage/change storage/erase server/addresses
	server/sending)
room(server/console USES server/admin server/admin/reports server/admin/routes server/http
	storage/change server/front server/auth server/config server/autoconfig server/users)
include(server/console/files.cmake)
room(server/status USES storage/bodies server/admin server/config server/net replication replication/coordinator
	replication/partition replication/placement replication/router replication/transport
	storage/cold storage/datadir storage/erase storage/scrub replication/packer storage/objects
	storage/pack storage/packer storage/backup storage/state)

# Everything except the program's own files.
add_library(tm_server INTERFACE)
target_link_libraries(tm_server INTERFACE tm_server_imap_command tm_server_lmtp tm_server_admin_routes
	tm_server_managesieve tm_server_pop3 tm_server_jmap tm_server_sieve tm_server_status
	tm_replication tm_server_mta tm_server_spam tm_server_console tm_storage_check tm_storage_backup)

file(GLOB MAIN CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/server/main/*.c)
add_executable(tidemarkd ${MAIN})
target_link_libraries(tidemarkd PRIVATE tm_server)
use_precompiled_headers(tidemarkd)
set_source_files_properties(${CMAKE_SOURCE_DIR}/server/main/main.c
	${CMAKE_SOURCE_DIR}/server/console/session_routes.c
	${CMAKE_SOURCE_DIR}/server/status/process_metrics.c PROPERTIES
	COMPILE_DEFINITIONS TIDEMARK_VERSION="${PROJECT_VERSION}")
if(JEMALLOC AND NOT TIDEMARK_SANITIZE_ADDRESS AND NOT TIDEMARK_SANITIZE_THREAD)
	# With link-time optimization the linker does not see the calls of malloc() in time.
	target_link_libraries(tidemarkd PRIVATE -Wl,--push-state,--no-as-needed ${JEMALLOC}
		-Wl,--pop-state)
endif()

# The worker that runs Sieve scripts, a program of its own: only there Dovecot's libraries are used.
find_path(PIGEONHOLE sieve/sieve.h PATH_SUFFIXES dovecot)
find_library(PIGEONHOLE_LIBRARY dovecot-sieve PATHS /usr/lib/dovecot)
if(EXISTS ${PIGEONHOLE}/config.h)
	file(STRINGS ${PIGEONHOLE}/config.h DOVECOT_SUPPORTED
		REGEX "define DOVECOT_VERSION \"2\\.[34]\\.")
endif()
if(TIDEMARK_SIEVE AND DOVECOT_SUPPORTED AND PIGEONHOLE_LIBRARY)
	file(GLOB WORKER CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/server/sieve/worker/*.c)
	pkg_check_modules(GLIB REQUIRED IMPORTED_TARGET glib-2.0 libidn2)
	add_executable(tidemark-sieve ${WORKER} server/sieve/frame.c storage/base/buf.c
		storage/base/base64.c storage/base/special_use.c storage/base/special_use_names.c
		storage/base/idna.c storage/base/mem.c
		storage/mail/base64_body.c storage/mail/charset.c
		storage/mail/encoded_words.c storage/mail/html_text.c storage/mail/html_reference.c
		${CMAKE_BINARY_DIR}/gen/proto/sieve.pb-c.c)
	add_dependencies(tidemark-sieve tm_proto html_names)
	add_dependencies(tidemarkd tidemark-sieve) # it is built with the server
	target_include_directories(tidemark-sieve PRIVATE ${CMAKE_SOURCE_DIR})
	target_include_directories(tidemark-sieve SYSTEM PRIVATE ${CMAKE_BINARY_DIR}/gen
		${PIGEONHOLE} ${PIGEONHOLE}/sieve)
	# Dovecot's headers want lib.h before any other, and typeof. They define bool, which C23 forbids.
	set_source_files_properties(${WORKER} PROPERTIES
		COMPILE_OPTIONS "-std=gnu17;-Wno-pedantic;-DHAVE_CONFIG_H;-include;lib.h")
	target_compile_options(tidemark-sieve PRIVATE -fno-sanitize=all) # its limit of memory is real
	target_link_options(tidemark-sieve PRIVATE -fno-sanitize=all)
	# Dovecot's HASH_TABLE macro repeats the const of its key type.
	target_compile_options(tidemark-sieve PRIVATE -Wno-duplicate-decl-specifier)
	target_link_directories(tidemark-sieve PRIVATE /usr/lib/dovecot)
	target_link_libraries(tidemark-sieve PRIVATE dovecot-sieve dovecot-storage dovecot protobuf-c
		xxhash PkgConfig::GLIB)
	set_target_properties(tidemark-sieve PROPERTIES BUILD_RPATH /usr/lib/dovecot
		INSTALL_RPATH /usr/lib/dovecot)
else()
	message(STATUS "No Sieve scripts: they need Dovecot 2.3 or 2.4 with Pigeonhole")
endif()

# Tests: every tests/unit/test_*.c is one `check` program, every tests/fuzz/fuzz_*.c one fuzz target.
enable_testing()
pkg_check_modules(CHECK IMPORTED_TARGET check)
# What ops/test builds for TSan is linked with what it tests, so that the rest need not be built.
set(LIBS_test_cpus tm_storage_base)
set(LIBS_test_bulk_index tm_storage_log)
set(LIBS_test_chunk_record tm_storage_bodies)
set(LIBS_test_pack_format tm_storage_pack)
set(LIBS_test_s3_lifecycle tm_storage_objects)
set(LIBS_test_store_body tm_storage_state)
set(LIBS_test_inbox tm_storage_base)
set(LIBS_test_loop tm_storage_base)
set(LIBS_test_periodic tm_storage_base)
set(LIBS_test_ask tm_storage_base)
set(SOURCES_test_ask server/front/ask.c server/front/front.c) # the test has its own router
set(LIBS_test_heartbeat tm_replication_transport)
set(LIBS_test_link_verdict tm_replication_transport)
set(LIBS_test_transport tm_replication_transport)
set(LIBS_test_transport_strangers tm_replication_transport)
set(LIBS_test_storage_log tm_storage_log)
set(LIBS_test_text_index tm_storage_index)
set(LIBS_test_index_merge tm_storage_index)
set(LIBS_test_token_table tm_storage_index)
set(LIBS_test_forwarding tm_replication -Wl,--wrap=peer_frame_send -Wl,--wrap=peer_frame_force)
set(LIBS_test_router_deadline tm_replication -Wl,--wrap=peer_frame_send -Wl,--wrap=peer_frame_force
	-Wl,--wrap=clock_boot_ms -Wl,--wrap=loop_now_ms -Wl,--wrap=loop_timer_new
	-Wl,--wrap=peers_heartbeat -Wl,--wrap=heartbeat_silent_since_ms -Wl,--wrap=router_here
	-Wl,--wrap=partition_offer_op)
set(LIBS_test_router_watch tm_replication -Wl,--wrap=peer_frame_force -Wl,--wrap=router_partition
	-Wl,--wrap=router_here -Wl,--wrap=router_whom -Wl,--wrap=router_target)
set(LIBS_test_indexer tm_storage_datadir)
set(LIBS_test_read_search tm_storage_read tm_server_imap_syntax)
set(LIBS_test_emails tm_replication)
set(LIBS_test_email_model tm_replication)
set(LIBS_test_body_lists tm_storage_mail)
set(LIBS_test_identity tm_storage_datadir tm_storage_pack)
set(LIBS_test_kv_erase tm_storage_kv -Wl,--wrap=rocksdb_close)
set(LIBS_test_kv_large tm_storage_datadir)
set(LIBS_test_snapshot_pace tm_replication_snapshot)
set(LIBS_test_repair tm_storage_scrub -Wl,--wrap=thread_give_way)
set(LIBS_test_sieve tm_server_sieve)
set(LIBS_test_sieve_shares tm_server_sieve)
# Those that play whole sessions (tests/unit/play.h) have a node over the simulators' loop and disk,
# which stand in for ours; and the test stands between the node's router and the sessions.
add_library(tm_play OBJECT EXCLUDE_FROM_ALL tests/unit/play_node.c tests/unit/play_office.c
	tests/unit/play_world.c tests/unit/fake_conn.c tests/sim/lib/sim_loop.c
	tests/sim/lib/sim_disk.c)
target_include_directories(tm_play PRIVATE ${CMAKE_SOURCE_DIR})
target_link_libraries(tm_play PUBLIC tm_server)
target_link_options(tm_play INTERFACE -Wl,--wrap=router_op -Wl,--wrap=router_read_cancel)
foreach(name dialog jmap_http jmap_request pop3_session session_basic session_fetch session_mailbox
		session_select session_store session_tell)
	set(LIBS_test_${name} tm_play)
endforeach()
file(GLOB UNIT CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/tests/unit/test_*.c)
if(NOT TIDEMARK_SIEVE) # This test starts the worker.
	list(REMOVE_ITEM UNIT ${CMAKE_SOURCE_DIR}/tests/unit/test_sieve.c)
endif()
if(CHECK_FOUND)
	set(UNIT_HEADER ${CMAKE_SOURCE_DIR}/tests/unit/marks.h)
	set(UNIT_OPTIONS -Wno-pedantic -Wno-missing-prototypes)
	if(TIDEMARK_SANITIZE_ADDRESS) # half the time to compile, and no more to run
		list(APPEND UNIT_OPTIONS -O0)
	endif()
	# GCC ignores a precompiled header that follows another header, so the tests have their own.
	if(TIDEMARK_PCH)
		add_library(unit_headers OBJECT ${CMAKE_BINARY_DIR}/gen/system_headers.c)
		target_link_libraries(unit_headers PRIVATE PkgConfig::LIBS PkgConfig::CHECK)
		target_compile_options(unit_headers PRIVATE ${UNIT_OPTIONS})
		target_precompile_headers(unit_headers PRIVATE ${SYSTEM_HEADERS} ${UNIT_HEADER})
	endif()
	foreach(file ${UNIT})
		get_filename_component(name ${file} NAME_WE)
		add_executable(${name} ${TEST_PROGRAM} ${file} ${SOURCES_${name}})
		target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR})
		if(NOT LIBS_${name})
			set(LIBS_${name} tm_server)
		endif()
		target_link_libraries(${name} PRIVATE ${LIBS_${name}} PkgConfig::CHECK)
		target_compile_options(${name} PRIVATE ${UNIT_OPTIONS})
		if(TIDEMARK_PCH)
			target_precompile_headers(${name} REUSE_FROM unit_headers)
		else()
			target_compile_options(${name} PRIVATE -include ${UNIT_HEADER})
		endif()
		add_test(NAME ${name} COMMAND ${name})
		set_tests_properties(${name} PROPERTIES ENVIRONMENT "CK_FORK=no"
			WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
	endforeach()
endif()
# The load generator.
file(GLOB BENCH CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/ops/loadgen/*.c)
add_executable(bench ${BENCH})
target_link_libraries(bench PRIVATE tm_storage_base)

# Simulations: every tests/sim/sim_*.c is a program; what they share stands in tests/sim/lib and is
# linked before the rooms, some of which it replaces (loop, clock, pool of workers); a folder of the
# program's name holds its parts.
file(GLOB SIM CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/tests/sim/sim_*.c)
file(GLOB SIM_LIB CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/tests/sim/lib/*.c)
foreach(file ${SIM})
	get_filename_component(name ${file} NAME_WE)
	file(GLOB parts CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/tests/sim/${name}/*.c)
	add_executable(${name} ${TEST_PROGRAM} ${file} ${parts} ${SIM_LIB})
	target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR})
	target_link_libraries(${name} PRIVATE tm_replication tm_storage_check tm_storage_backup)
endforeach()
target_link_libraries(sim_domains PRIVATE tm_server_jobs)
target_link_options(sim_domains PRIVATE -Wl,--wrap=router_op)
target_link_options(sim_bodies PRIVATE -Wl,--wrap=file_write -Wl,--wrap=file_sync
	-Wl,--wrap=file_sync_dir)
target_link_options(sim_cold PRIVATE -Wl,--wrap=pack_id_generate)
# Drivers: every tests/*/*_driver.c is a program with which tests in Python reach one module.
file(GLOB DRIVERS CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/tests/*/*_driver.c)
foreach(file ${DRIVERS})
	get_filename_component(name ${file} NAME_WE)
	add_executable(${name} ${TEST_PROGRAM} ${file})
	target_link_libraries(${name} PRIVATE tm_replication tm_storage_index)
endforeach()
# Without a fuzzer its targets are unit tests (tests/fuzz/replay.c).
file(GLOB FUZZ CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/tests/fuzz/fuzz_*.c)
set(LIBS_fuzz_admin tm_play -Wl,--wrap=workpool_open -Wl,--wrap=sieve_extensions
	-Wl,--wrap=domain_keys_find -Wl,--wrap=throttle_create -Wl,--wrap=known_passwords_new
	-Wl,--wrap=failure_log_open -Wl,--wrap=failure_log_close)
set(SOURCES_fuzz_files tests/sim/lib/sim_disk.c server/main/installation.c
	server/main/stores_file.c server/main/verify_copy.c)
set(SOURCES_fuzz_peers tests/sim/lib/sim_disk.c)
if(NOT TIDEMARK_FUZZ)
	foreach(file ${FUZZ})
		get_filename_component(name ${file} NAME_WE)
		string(REPLACE fuzz_ "" what ${name})
		add_executable(replay_${what} ${TEST_PROGRAM} ${file} ${SOURCES_${name}}
			${CMAKE_SOURCE_DIR}/tests/fuzz/replay.c)
		target_include_directories(replay_${what} PRIVATE ${CMAKE_SOURCE_DIR})
		target_compile_options(replay_${what} PRIVATE -Wno-missing-prototypes
			-Wno-missing-declarations)
		target_link_libraries(replay_${what} PRIVATE ${LIBS_${name}} tm_server)
		add_test(NAME replay_${what}
			COMMAND replay_${what} ${CMAKE_SOURCE_DIR}/tests/fuzz/corpus/${what}
				${CMAKE_SOURCE_DIR}/tests/mail)
	endforeach()
else()
	foreach(file ${FUZZ})
		get_filename_component(name ${file} NAME_WE)
		add_executable(${name} ${file} ${SOURCES_${name}})
		target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR})
		target_compile_options(${name} PRIVATE -Wno-missing-prototypes)
		target_link_libraries(${name} PRIVATE ${LIBS_${name}} tm_server)
		target_link_options(${name} PRIVATE -fsanitize=fuzzer,address,undefined)
	endforeach()
endif()

include(ops/install.d/install.cmake)

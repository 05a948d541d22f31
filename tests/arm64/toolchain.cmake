# Compiles for arm64 against the libraries of tests/arm64/sysroot. ctest then uses the emulator.
get_filename_component(CMAKE_SYSROOT ${CMAKE_CURRENT_LIST_DIR}/../../build/arm64-root ABSOLUTE)
set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR aarch64)
# Debian's cross GCC is too old, and provides only the start files and libgcc.
set(CMAKE_C_COMPILER clang-22)
set(CMAKE_C_COMPILER_TARGET aarch64-linux-gnu)
set(CMAKE_C_COMPILER_EXTERNAL_TOOLCHAIN /usr)
# A test that starts itself again finds the emulator and the libraries in its environment.
set(CMAKE_CROSSCOMPILING_EMULATOR
	env TEST_EMULATOR=qemu-aarch64 QEMU_LD_PREFIX=${CMAKE_SYSROOT} qemu-aarch64)
set(CMAKE_EXE_LINKER_FLAGS_INIT -B${CMAKE_SYSROOT}/linker)

set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
set(CMAKE_FIND_ROOT_PATH_MODE_LIBRARY ONLY)
set(CMAKE_FIND_ROOT_PATH_MODE_INCLUDE ONLY)
set(ENV{PKG_CONFIG_SYSROOT_DIR} ${CMAKE_SYSROOT})
set(ENV{PKG_CONFIG_LIBDIR}
	${CMAKE_SYSROOT}/usr/lib/aarch64-linux-gnu/pkgconfig:${CMAKE_SYSROOT}/usr/share/pkgconfig)

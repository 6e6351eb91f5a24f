# Installation rules. `make install` installs the component `programs`, and `make package` builds a
# Debian package from both components with CPack.

include(GNUInstallDirs)
set(programs vordb vordb-cli vordb-bench)
set_property(TARGET ${programs} APPEND PROPERTY INSTALL_RPATH "$ORIGIN/../lib/vordb")
install(TARGETS ${programs} COMPONENT programs)

set(VORDB_PACKAGE_REVISION 1 CACHE STRING "Debian revision of the package")
set(VORDB_PACKAGE_MAINTAINER "The VorDB authors <vordb@localhost>" CACHE STRING
    "Maintainer field of the package")
set(debian "${CMAKE_SOURCE_DIR}/deploy/debian")
set(generated "${CMAKE_BINARY_DIR}/package")

# Debian requires a changelog in its own format, and a manual page for each program.
string(TIMESTAMP package_date "%a, %d %b %Y %H:%M:%S +0000" UTC)
configure_file("${debian}/changelog.in" "${generated}/changelog.Debian" @ONLY)
set(commands COMMAND gzip -9nkf changelog.Debian)
set(manual_titles "run a VorDB node" "command-line client for VorDB" "load generator for VorDB")
foreach(program title IN ZIP_LISTS programs manual_titles)
  list(APPEND commands
    COMMAND help2man --no-info --name "${title}" --version-string "${PROJECT_VERSION}"
            --output ${program}.1 "$<TARGET_FILE:${program}>"
    COMMAND gzip -9nf ${program}.1)
  install(FILES "${generated}/${program}.1.gz" DESTINATION share/man/man1
          COMPONENT debian EXCLUDE_FROM_ALL)
endforeach()
add_custom_target(package_extras ${commands} WORKING_DIRECTORY "${generated}" VERBATIM)

macro(vordb_package_files destination)
  install(${ARGN} DESTINATION ${destination} COMPONENT debian EXCLUDE_FROM_ALL)
endmacro()
vordb_package_files(/etc/vordb FILES "${debian}/vordb.toml")
vordb_package_files(/etc/needrestart/conf.d FILES "${debian}/needrestart.conf" RENAME vordb.conf)
vordb_package_files(/lib/systemd/system FILES "${debian}/vordb.service")
vordb_package_files(share/lintian/overrides FILES "${debian}/lintian-overrides" RENAME vordb)
vordb_package_files(share/doc/vordb FILES "${debian}/copyright" "${generated}/changelog.Debian.gz")
vordb_package_files(share/doc/vordb DIRECTORY docs/guide docs/operations docs/reference docs/examples)
vordb_package_files(share/vordb DIRECTORY deploy/prometheus deploy/grafana)
vordb_package_files(share/vordb/proto FILES proto/client.proto proto/options.proto)

# The programs need the C++ runtime of their compiler, which is newer than Debian's.
execute_process(COMMAND "${CMAKE_CXX_COMPILER}" -print-file-name=libstdc++.so.6
                OUTPUT_VARIABLE runtime OUTPUT_STRIP_TRAILING_WHITESPACE)
add_custom_command(TARGET package_extras POST_BUILD VERBATIM
  COMMAND "${CMAKE_STRIP}" --strip-unneeded -o "${generated}/libstdc++.so.6" "${runtime}")
vordb_package_files(lib/vordb FILES "${generated}/libstdc++.so.6")

set(CPACK_GENERATOR DEB)
set(CPACK_STRIP_FILES ON)
set(CPACK_PACKAGE_CONTACT "${VORDB_PACKAGE_MAINTAINER}")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "leaderless, replicated key-value store with CRDT values")
set(CPACK_PACKAGE_DESCRIPTION "VorDB stores registers, sets and counters on several nodes, each of which
accepts reads and writes. This package contains the server, the command-line
client, a load generator and a systemd service.")
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_COMPONENTS_GROUPING ALL_COMPONENTS_IN_ONE)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_RELEASE "${VORDB_PACKAGE_REVISION}")
set(CPACK_DEBIAN_PACKAGE_SECTION database)
set(CPACK_DEBIAN_PACKAGE_DEPENDS "adduser, procps")
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
foreach(file conffiles postinst prerm postrm)
  list(APPEND CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA "${debian}/${file}")
endforeach()
include(CPack)

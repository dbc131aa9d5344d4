/* Files that are installed with the programs. The tarball and the wheel bundle some that other packages take from the system.
 *
 * Thread: safe. */
#ifndef ROOST_BASE_FD_BUNDLE_H
#define ROOST_BASE_FD_BUNDLE_H

/* The path of `name` in this program's directory, whether or not it exists. The caller frees it. NULL without /proc. */
char *fd_beside_program(const char *name);

/* The directory of libmariadb's bundled authentication plugins, or NULL. */
const char *fd_bundle_mysql_plugins(void);

/* Bundled libraries know only Debian's path to the trusted CAs. Returns this system's PEM file, or the bundled one if the system
 * has none. NULL outside a bundle, where the libraries' defaults apply. */
const char *fd_bundle_ca_file(void);

#endif

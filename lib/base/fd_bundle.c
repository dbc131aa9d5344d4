#include "lib/base/fd_bundle.h"

#include <limits.h>
#include <pthread.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/fd.h"
#include "lib/base/mem.h"

char *fd_beside_program(const char *name)
{
	char self[PATH_MAX];
	ssize_t n = readlink("/proc/self/exe", self, sizeof(self));
	const char *slash = n > 0 ? memrchr(self, '/', (size_t)n) : NULL;
	return slash ? xasprintf("%.*s/%s", (int)(slash - self), self, name) : NULL;
}

static struct {
	char *mysql_plugins, *ca_file;
} bundle;
static pthread_once_t bundle_once = PTHREAD_ONCE_INIT;

static char *bundled(const char *name)
{
	autofree char *path = fd_beside_program(name);
	return path && fd_exists(path) ? TAKE_PTR(path) : NULL;
}

static void find_bundle(void)
{
	bundle.mysql_plugins = bundled("mariadb-plugins");
	bundle.ca_file = bundled("ca-certificates.crt");
}

const char *fd_bundle_mysql_plugins(void)
{
	(void)pthread_once(&bundle_once, find_bundle);
	return bundle.mysql_plugins;
}

const char *fd_bundle_ca_file(void)
{
	static const char *const system_files[] = {
		"/etc/ssl/certs/ca-certificates.crt",                /* Debian, Ubuntu, Arch */
		"/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora, RHEL */
		"/etc/ssl/ca-bundle.pem",                            /* SUSE */
	};
	(void)pthread_once(&bundle_once, find_bundle);
	for (size_t i = 0; bundle.ca_file && i < ARRAY_LEN(system_files); i++)
		if (fd_exists(system_files[i]))
			return system_files[i];
	return bundle.ca_file;
}

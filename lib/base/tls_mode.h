/* How far a cluster uses TLS. Nodes in adjacent modes can talk to each other, so a running cluster changes one mode at a time. */
#ifndef ROOST_BASE_TLS_MODE_H
#define ROOST_BASE_TLS_MODE_H

#include <stdbool.h>
#include <string.h>

enum tls_mode {
	TLS_OFF,
	TLS_ALLOWED,   /* accepts TLS and clear text, sends clear text */
	TLS_PREFERRED, /* accepts both, sends TLS */
	TLS_REQUIRED,
};

static inline const char *tls_mode_name(enum tls_mode mode)
{
	static const char *const names[] = { "off", "allowed", "preferred", "required" };
	return names[mode];
}

/* TLS_OFF for NULL or an unknown name. */
static inline enum tls_mode tls_mode_named(const char *name)
{
	for (enum tls_mode mode = TLS_ALLOWED; name && mode <= TLS_REQUIRED; mode++)
		if (strcmp(name, tls_mode_name(mode)) == 0)
			return mode;
	return TLS_OFF;
}

enum { TLS_DIR_MAX = 1024, TLS_FILE_MAX = TLS_DIR_MAX + 16, TLS_NAME_MAX = 256 };

struct tls_node {
	enum tls_mode mode;
	bool internal_required; /* the ports that only nodes use reject clear text */
	const char *dir;        /* borrowed from the configuration; NULL when TLS is off */
	char cert[TLS_FILE_MAX], key[TLS_FILE_MAX], ca[TLS_FILE_MAX], name[TLS_NAME_MAX];
};

#endif

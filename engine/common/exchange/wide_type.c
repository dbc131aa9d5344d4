#include "engine/common/exchange/wide_type.h"

#include <pthread.h>

#include "engine/common/types/types.h"
#include "lib/base/vec.h"

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static VEC(char *) names;
static size_t bytes;

bool xchg_inside_set(struct xchg_column *c, const char *name)
{
	size_t len = strlen(name), i = 0;
	const struct types_type type = types_parse(name);
	c->precision = (uint8_t)type.precision;
	c->scale = (uint8_t)type.scale;
	if (len < sizeof(c->inside)) {
		memcpy(c->inside, name, len + 1);
		return true;
	}
	pthread_mutex_lock(&lock);
	while (i < names.n && strcmp(names.v[i], name) != 0)
		i++;
	if (i == names.n && bytes + len <= XCHG_WIDE_TYPES_MAX) {
		vec_push(&names, xstrdup(name));
		bytes += len;
	}
	bool stored = i < names.n;
	pthread_mutex_unlock(&lock);
	if (stored)
		(void)snprintf(c->inside, sizeof(c->inside), "#%zu", i);
	return stored;
}

const char *xchg_inside(const struct xchg_column *c)
{
	if (*c->inside != '#')
		return c->inside;
	pthread_mutex_lock(&lock);
	const char *name = names.v[strtoul(c->inside + 1, NULL, 10)];
	pthread_mutex_unlock(&lock);
	return name;
}

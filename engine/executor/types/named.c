#include "engine/executor/types/named.h"

#include <pthread.h>

#include "lib/base/map.h"

enum { TYPES_MAX = 4096 };

static void type_free(void *type)
{
	(void)duckdb_v2_logical_type_destroy(&(duckdb_v2_logical_type_handle){ type });
}

bool duck_type_named(duckdb_v2_factory_handle factory, const char *name,
                     duckdb_v2_logical_type_handle *ret, duckdb_v2_error_info_handle *error)
{
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
	static struct map *types;
	pthread_mutex_lock(&lock);
	if (!types || map_count(types) > TYPES_MAX) {
		map_freep(&types);
		types = map_new(type_free);
	}
	duckdb_v2_logical_type_handle type = map_get(types, name);
	if (!type &&
	    !duckdb_v2_factory_create_type_from_text(factory, DUCK_V2_STR(name), &type, error))
		map_put(types, name, type);
	const bool copied = type && !duckdb_v2_logical_type_copy(type, ret, error);
	pthread_mutex_unlock(&lock);
	return copied;
}

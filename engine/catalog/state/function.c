#include "engine/catalog/state/function.h"

#include <ctype.h>

char *meta_function_key(int64_t db, const char *name, size_t parameters)
{
	char *key = xasprintf("%lld-%zu-%s", (long long)db, parameters, name);
	for (char *c = key; *c; c++)
		*c = (char)tolower((unsigned char)*c);
	return key;
}

int64_t meta_function_scope(struct meta *m, const char *db)
{
	if (!db)
		return 0;
	meta_rdlock(m);
	int64_t id = meta_db_id(m, db);
	meta_rdunlock(m);
	return id ? id : -1;
}

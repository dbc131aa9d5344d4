/* Stores a global variable in a form that every FE of the cluster's feature level understands. */
#include "engine/sql/session/vars.h"

#include <string.h>
#include <strings.h>

#include "engine/catalog/state/level.h"
#include "engine/sql/session/warnings.h"
#include "lib/data/json.h"

/* Release 0.4.7 would read "auto" as false, 0 or a deadline, and no command removes a stored value. These are its defaults. */
static const struct {
	const char *name, *value;
} before_auto[] = {
	{ "enable_query_cache", "true" },
	{ "query_goal", "fast" },
	{ "roost_query_cache_rows", "500000" },
	{ "sql_quote_show_create", "true" },
};

/* Returns NULL if the value can be stored as it is. */
static const char *substitute(struct meta *m, const char *name, const char *value)
{
	if (strcasecmp(value, "auto") != 0 || meta_level_reached(m, META_LEVEL_21))
		return NULL;
	for (size_t i = 0; i < ARRAY_LEN(before_auto); i++)
		if (strcmp(name, before_auto[i].name) == 0)
			return before_auto[i].value;
	return NULL;
}

static bool is_stored(struct meta *m, const char *name)
{
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(locked);
	return meta_variable(locked, name) != NULL;
}

int sql_var_store(struct sql_session *s, const char *name, const char *value, struct err *err)
{
	const char *older = substitute(s->server->meta, name, value);
	if (older && !is_stored(s->server->meta, name))
		return 0;
	if (older)
		sql_warn(s, 1105,
		         "Variable '%s' is set to '%s', because 'auto' needs feature level 21",
		         name, older);
	return sql_session_submit(
		s, META_SET_VARIABLE,
		json_pack("{s:s, s:s}", "name", name, "value", older ? older : value), err);
}

#include "engine/sql/write/writer_zones.h"

#include "engine/catalog/state/apply/guard.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

enum { ZONES_MAX = 8 }; /* the westernmost zone stands for any further ones */

/* The property to add, or NULL. */
static char *missing_property(json_t *properties, const char *zone)
{
	if (!json_object_get(properties, SQL_EXPIRY_ZONE) ||
	    json_object_get(properties, SQL_WRITER_ZONE SQL_WESTERNMOST))
		return NULL;
	autofree char *wanted = xasprintf(SQL_WRITER_ZONE "%s", zone);
	if (json_object_get(properties, wanted))
		return NULL;
	_cleanup_json_ json_t *names = data_keys(properties);
	size_t n = 0;
	DATA_EACH(name, names)
		n += str_starts(data_str(name), SQL_WRITER_ZONE);
	return xstrdup(n < ZONES_MAX ? wanted : SQL_WRITER_ZONE SQL_WESTERNMOST);
}

int sql_note_writer_zone(struct meta *m, const char *db, const char *table, const char *zone,
                         struct err *err)
{
	meta_rdlock(m);
	const struct meta_table *t = meta_table(m, db, table);
	autofree char *name = t ? missing_property(t->properties, *zone ? zone : "UTC") : NULL;
	json_t *note = name ? meta_guarded_note(t, name, "") : NULL;
	meta_rdunlock(m);
	return note ? meta_submit(m, META_ALTER_TABLE, note, NULL, err) : 0;
}

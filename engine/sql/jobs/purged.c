#include "engine/sql/jobs/purged.h"

#include "engine/catalog/state/external.h"
#include "engine/catalog/state/records.h"
#include "engine/common/sqlerr.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

enum { EXPIRED_AT_ONCE = 16 };

int sql_purged_record(struct meta *m, json_t *entries, int64_t newest, struct err *err)
{
	char name[FD_UUID];
	fd_random_uuid(name);
	const int rc =
		meta_submit(m, META_DEFINE,
	                    json_pack("{s:s, s:s, s:{s:I, s:O}}", "kind", META_PURGE, "name", name,
	                              "is", "newest", (json_int_t)newest, "entries", entries),
	                    NULL, err);
	return rc == SQL_ERR(1064) ? 0 : rc; /* too many records must not keep a disk full */
}

static bool matches(const json_t *entry, const char *table, const char *partition)
{
	if (!table)
		return data_get_bool(entry, "with_db", false);
	return data_is(entry, "name", table) &&
	       str_caseeqs(str_of(partition), data_text(entry, "partition"));
}

json_t *sql_purged_find(struct meta *m, const char *db, const char *table, const char *partition,
                        int64_t since)
{
	_cleanup_json_ json_t *records = meta_definitions(m, META_PURGE), *names = json_object();
	meta_rdlock(m);
	DATA_EACH(record, records) {
		DATA_EACH(entry, data_get(record, "is.entries")) {
			if (!data_is(entry, "db", db) || !matches(entry, table, partition) ||
			    data_get_int(entry, "ts", 0) < since)
				continue;
			/* A recorded purge may not have happened. */
			if (partition || !meta_table_by_id(m, data_get_int(entry, "id", 0)))
				json_object_set(names, data_text(entry, "name"), json_true());
		}
	}
	meta_rdunlock(m);
	return data_keys(names);
}

static bool has_expired(void *before, const json_t *record)
{
	return data_get_int(record, "is.newest", 0) <= *(const int64_t *)before;
}

void sql_purged_expire(struct meta *m, int64_t before)
{
	_cleanup_json_ json_t *records =
		meta_definitions_where(m, META_PURGE, EXPIRED_AT_ONCE, has_expired, &before);
	struct err err = ERR_INIT;
	DATA_EACH(record, records)
		if (meta_submit(m, META_REDEFINE,
		                json_pack("{s:s, s:s}", "kind", META_PURGE, "name",
		                          data_text(record, "name")),
		                NULL, &err) < 0)
			return; /* the next round tries again */
}

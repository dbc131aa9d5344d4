#include "engine/catalog/state/apply/guard.h"

#include "engine/catalog/state/hidden.h"
#include "engine/catalog/state/level.h"
#include "engine/catalog/state/open_txn.h"
#include "engine/catalog/state/state.h"
#include "lib/base/clock.h"
#include "lib/data/json.h"

json_t *meta_guard(int64_t table, int64_t definition)
{
	return json_pack("{s:I, s:o*}", "id", (json_int_t)table, "definition",
	                 definition == META_ANY_DEFINITION ? NULL : json_integer(definition));
}

json_t *meta_guard_unwritten(const struct meta_table *t)
{
	json_t *entry = meta_guard(t->id, t->definition);
	json_object_set_new(entry, "version", json_integer(t->version));
	return entry;
}

json_t *meta_guarded_note(const struct meta_table *t, const char *property, const char *value)
{
	return json_pack("{s:s, s:s, s:I, s:o, s:b, s:[{s:s, s:{s:s}}]}", "db", t->db, "name",
	                 t->name, "ts", (json_int_t)clock_real_ms(), "guard",
	                 meta_guard(t->id, META_ANY_DEFINITION), "bookkeeping", 1, "steps", "do",
	                 "set", "properties", property, value);
}

static struct meta_table *named(struct meta_state *s, const json_t *payload, const char *field)
{
	const char *db = data_get_str(payload, "db"), *name = data_get_str(payload, field);
	return db && name ? meta_state_table(s, db, name) : NULL;
}

static int check_unwritten(struct meta_state *s, const json_t *payload, struct err *err)
{
	DATA_EACH(entry, json_object_get(payload, "unwritten")) {
		const struct meta_table *t =
			meta_state_table_by_id(s, data_get_int(entry, "id", 0));
		if (!t || t->definition != data_get_int(entry, "definition", -1) ||
		    t->version != data_get_int(entry, "version", -1))
			return err_set(
				err, SQL_ERR(1213),
				"Could not alter table %.200s.%.200s, because its rows changed "
				"while they were checked; retry",
				data_text(payload, "db"), data_text(payload, "name"));
		if (meta_txns_check_no_writes(s, t, err) < 0)
			return err->code;
	}
	return 0;
}

int meta_guard_check(struct meta_state *s, const json_t *payload, struct err *err)
{
	const json_t *guard = json_object_get(payload, "guard");
	if (s->level >= META_LEVEL_21 && check_unwritten(s, payload, err) < 0)
		return err->code;
	if (!guard || s->level < META_LEVEL_16)
		return 0;
	const char *name = data_get_str(payload, "name");
	const struct meta_table *t = meta_state_table_by_id(s, data_get_int(guard, "id", 0));
	if (t && (!name || t == named(s, payload, "name")) &&
	    t->definition == data_get_int(guard, "definition", t->definition))
		return 0;
	if (!t && !name)
		return err_set(err, SQL_ERR(1213), "The table was dropped or replaced meanwhile");
	return err_set(err, SQL_ERR(1213),
	               "Table %.200s.%.200s was altered or replaced by another statement; retry",
	               data_text(payload, "db"), name ? name : t->name);
}

/* Any command that names a table counts, so that a new kind of DDL is guarded too. */
void meta_guard_raise(struct meta_state *s, enum meta_command command, const json_t *payload)
{
	static const char *const fields[] = { "name", "to", "with" };
	if (s->level < META_LEVEL_16 || command == META_CREATE_TABLE ||
	    command == META_CREATE_VIEW || data_get_bool(payload, "bookkeeping", false))
		return;
	for (size_t i = 0; i < ARRAY_LEN(fields); i++) {
		struct meta_table *t = named(s, payload, fields[i]);
		struct meta_table *owner =
			t ? meta_state_table_by_id(s, meta_staging_owner_id(t)) : NULL;
		if (t)
			t->definition++;
		if (owner)
			owner->definition++;
	}
}

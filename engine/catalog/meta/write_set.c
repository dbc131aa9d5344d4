#include "engine/catalog/meta/write_set.h"

#include "engine/catalog/state/meta_priv.h"
#include "lib/data/json.h"

/* txns.write_sets is [{table, schema, before, after, keys?}…], oldest first; before and after are the table's `changed`. */
enum { REMEMBERED_KEYS = 1 << 19, KEYS_PER_ENTRY = 32 };

static bool may_intersect(const json_t *a, const json_t *b)
{
	for (size_t i = 0, k = 0; i < json_array_size(a) && k < json_array_size(b);) {
		json_int_t x = json_integer_value(json_array_get(a, i)),
			   y = json_integer_value(json_array_get(b, k));
		if (x == y)
			return true;
		i += x < y;
		k += y < x;
	}
	return !json_is_array(a) || !json_is_array(b);
}

static int64_t last_change(struct meta *m, int64_t table)
{
	meta_rdlock(m);
	const struct meta_table *t = meta_table_by_id(m, table);
	int64_t changed = t ? t->changed : 0;
	meta_rdunlock(m);
	return changed;
}

/* Follows the chain of changes back to `read`. The parts of one transaction share a link. */
static bool is_independent(const json_t *history, const json_t *own, int64_t read)
{
	int64_t reached = data_get_int(own, "before", 0);
	for (size_t i = json_array_size(history); i-- > 0;) {
		const json_t *other = json_array_get(history, i);
		if (!json_equal(json_object_get(other, "table"), json_object_get(own, "table")))
			continue;
		int64_t after = data_get_int(other, "after", 0);
		if (after <= read || after < reached)
			break;
		if (!json_equal(json_object_get(other, "schema"), json_object_get(own, "schema")) ||
		    may_intersect(json_object_get(other, "keys"), json_object_get(own, "keys")))
			return false;
		reached = data_get_int(other, "before", 0);
	}
	return reached <= read;
}

void meta_write_set_check(struct meta *m, json_t *load, json_t *pending)
{
	json_int_t read = data_get_int(load, "read", 0), table = data_get_int(load, "table", 0);
	if (!read)
		return;
	json_int_t changed = last_change(m, table);
	json_t *first =
		data_get(load, json_object_get(load, "objects") ? "objects.0" : "rowsets.0");
	json_t *own = json_pack("{s:I, s:I, s:I, s:O*}", "table", table, "schema",
	                        (json_int_t)data_get_int(load, "schema", 0), "before", changed,
	                        "keys", json_object_get(first, META_WRITE_SET));
	(void)json_object_del(first, META_WRITE_SET);
	if (read < changed && is_independent(m->txns.write_sets, own, read))
		json_object_set_new(load, "read", json_integer(changed));
	json_array_append_new(pending, own);
}

static size_t weight(const json_t *entry)
{
	return KEYS_PER_ENTRY + json_array_size(json_object_get(entry, "keys"));
}

void meta_write_sets_add(struct meta *m, const json_t *pending)
{
	struct meta_txns *t = &m->txns;
	t->write_sets = t->write_sets ? t->write_sets : json_array();
	DATA_EACH(entry, pending) {
		json_object_set_new(entry, "after",
		                    json_integer(last_change(m, data_get_int(entry, "table", 0))));
		json_object_set_new(entry, "continues", json_boolean(entry_at > 0));
		json_array_append(t->write_sets, entry);
		t->write_set_keys += weight(entry);
	}
	/* A transaction is forgotten as a whole. */
	while (t->write_set_keys > REMEMBERED_KEYS ||
	       data_get_bool(t->write_sets, "0.continues", false)) {
		t->write_set_keys -= weight(json_array_get(t->write_sets, 0));
		json_array_remove(t->write_sets, 0);
	}
}

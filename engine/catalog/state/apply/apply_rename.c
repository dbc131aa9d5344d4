/* rename_database {name, to}; rename_partition {db, name, partition, to};
 * replace_table {db, name, by, id, version, schema}: the table `by` takes the name, properties, grants and load jobs of a table that is
 * still as the other three describe it. */
#include "engine/catalog/state/hidden.h"
#include "engine/catalog/state/load_job.h"
#include "engine/catalog/state/state.h"
#include "engine/catalog/state/partition/partition_index.h"
#include "engine/catalog/state/open_txn.h"
#include "engine/catalog/state/access/protected_name.h"
#include "engine/catalog/state/level.h"
#include "lib/data/json.h"

static void rename_text(char **text, const char *from, const char *to)
{
	if (strcmp(*text, from) != 0)
		return;
	free(*text);
	*text = xstrdup(to);
}

static void move_table(struct meta_state *s, struct meta_table *t, const char *from, const char *to)
{
	bool listed = !t->discarded_ts;
	if (t->discarded_db) /* of an earlier database */
		return;
	if (listed)
		meta_state_hide_table(s, t, 1, 0);
	rename_text(&t->db, from, to);
	if (listed)
		meta_state_show_table(s, t);
	if (t->view)
		rename_text(&t->view->db, from, to);
	if (!str_eqs(data_str(json_object_get(t->properties, "roost.mv_db")), from))
		return;
	_cleanup_json_ json_t *old = t->properties; /* others may hold it */
	t->properties = json_copy(old);
	json_object_set_new(t->properties, "roost.mv_db", json_string(to));
}

int meta_apply_rename_database(struct meta_state *s, const json_t *p, json_t **ret_result,
                               struct err *err)
{
	const char *from = meta_name(p, "name", err), *to = from ? meta_name(p, "to", err) : NULL;
	if (!to)
		return err->code;
	if (!meta_state_db(s, from))
		return err_set(err, SQL_ERR(1049), "Unknown database '%s'", from);
	if (meta_state_db(s, to))
		return err_set(err, SQL_ERR(1007), "Can't create database '%s'; database exists",
		               to);
	_cleanup_json_ json_t *definitions = meta_state_definitions(s, NULL);
	DATA_EACH(d, definitions)
		if (data_is(d, "is.db", from) && !data_get(d, "is.ended"))
			return err_set(err, SQL_ERR(1064),
			               "Cannot rename database '%s': %s '%s' refers to it", from,
			               data_text(d, "kind"), data_text(d, "name"));
	int64_t id = meta_state_db(s, from)->id;
	meta_names_rename_db(s, from, to);
	meta_state_drop_db(s, from);
	meta_state_add_db(s, id, to);
	meta_policies_rename_db(s, from, to);
	if (s->level >= META_LEVEL_21)
		meta_state_rename_labels(s, from, to);
	for (size_t i = 0; i < s->tables.n; i++)
		move_table(s, s->tables.v[i], from, to);
	for (size_t i = 0; i < s->tables.n; i++)
		if (!s->tables.v[i]->discarded_ts && strcmp(s->tables.v[i]->db, to) == 0)
			meta_name_occupy(s, s->tables.v[i]);
	*ret_result = json_object();
	return 0;
}

int meta_apply_rename_partition(struct meta_state *s, const json_t *p, json_t **ret_result,
                                struct err *err)
{
	struct meta_table *t = NULL;
	const char *to = meta_name(p, "to", err), *from = data_text(p, "partition");
	if (!to || meta_find_table(s, p, &t, err) < 0)
		return err->code;
	struct meta_partitions *all = meta_partitions_own(&t->partitions);
	size_t at = all ? meta_partition_called(all, str_of(from)) : 0;
	if (!all || at == all->n)
		return err_set(err, SQL_ERR(1735), "Unknown partition '%.200s' in table '%s'", from,
		               t->name);
	if (meta_partition_called(all, str_of(to)) < all->n)
		return err_set(err, SQL_ERR(1517), "Duplicate partition name %s", to);
	_cleanup_json_ json_t *values = meta_partition_values(&all->v[at]);
	free(all->v[at].name);
	all->v[at] = meta_partition_make(all->v[at].id, to, values);
	meta_partitions_reindex(all);
	*ret_result = json_object();
	return 0;
}

int meta_apply_replace_table(struct meta_state *s, const json_t *p, json_t **ret_result,
                             struct err *err)
{
	struct meta_table *old = NULL;
	if (meta_find_table(s, p, &old, err) < 0)
		return err->code;
	struct meta_table *by = meta_state_table(s, old->db, data_text(p, "by"));
	if (!by || by == old || by->view || old->id != data_get_int(p, "id", 0) ||
	    old->version != data_get_int(p, "version", 0) ||
	    old->schema != data_get_int(p, "schema", 0))
		return err_set(
			err, SQL_ERR(1213),
			"Table %s.%s changed while it was rewritten; pause its loads and try again",
			old->db, old->name);
	if (meta_txns_allow_ddl(s, old, NULL, err) < 0)
		return err->code;
	autofree char *before = meta_staging_name(old->id), *after = meta_staging_name(by->id);
	struct meta_table *staging = meta_state_table(s, old->db, before);
	if (staging && !meta_state_table(s, old->db, after))
		meta_state_rename_table(s, staging, after);
	json_decref(by->properties);
	by->properties = json_copy(old->properties);
	if (by->buckets != old->buckets)
		(void)json_object_del(by->properties, "roost.auto_buckets");
	meta_grants_move(s, old->id, by->id);
	meta_load_jobs_move(s, old->id, by->id);
	meta_state_drop_table(s, old);
	meta_state_rename_table(s, by, data_text(p, "name"));
	*ret_result = json_object();
	return 0;
}

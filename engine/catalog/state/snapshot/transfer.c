#include "engine/catalog/state/snapshot/transfer.h"

#include <errno.h>

#include "engine/catalog/state/external.h"
#include "engine/catalog/state/function.h"
#include "engine/catalog/state/hidden.h"
#include "engine/catalog/state/level.h"
#include "engine/catalog/state/load_job.h"
#include "engine/catalog/state/meta_priv.h"
#include "engine/catalog/state/snapshot/stored.h"
#include "engine/catalog/state/volume.h"
#include "engine/catalog/state/access/protected_name.h"
#include "engine/catalog/state/access/account_status.h"
#include "engine/catalog/state/history.h"
#include "lib/data/json.h"

#define SWAP(a, b)                       \
	do {                             \
		typeof(a) swapped = (a); \
		(a) = (b);               \
		(b) = swapped;           \
	} while (0)

enum { LABELS_BYTES_MAX = 8 << 20, LABEL_OVERHEAD = 17 /* its time and punctuation */ };

static bool is_exported(const json_t *entry)
{
	static const char *const kinds[] = { "state",   "db",    "load",    "user",
		                             "account", "group", "variable" };
	if (meta_is_history(data_text(entry, data_is(entry, "k", "db") ? "name" : "db")))
		return false;
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
		if (data_is(entry, "k", kinds[i]))
			return true;
	return data_is(entry, "k", "definition") &&
	       (data_is(entry, "kind", META_CATALOG) || data_is(entry, "kind", META_DB_VOLUME) ||
	        data_is(entry, "kind", META_VOLUME) || meta_controls_logins(entry) ||
	        data_is(entry, "kind", META_EXTERNAL_POLICIES) ||
	        data_is(entry, "kind", META_PROTECTED_NAME) ||
	        data_is(entry, "kind", META_LOAD_JOB) || data_is(entry, "kind", META_TASK) ||
	        data_is(entry, "kind", META_ANCESTOR) || data_is(entry, "kind", META_FUNCTION) ||
	        meta_is_policy_kind(data_text(entry, "kind")));
}

json_t *meta_ancestors(struct meta *m)
{
	meta_rdlock(m);
	json_t *names = data_keys(json_object_get(m->state.definitions, META_ANCESTOR));
	meta_rdunlock(m);
	return names;
}

int64_t meta_restored_at(struct meta *m, const char *lineage)
{
	_cleanup_json_ json_t *ancestor = meta_definition(m, META_ANCESTOR, str_of(lineage));
	return data_get_int(ancestor, "is.ts", 0);
}

/* A restore is one record of the log, which cannot hold all the labels that a cluster may retain. */
static json_t *newest_labels(json_t *all)
{
	json_t *newest = json_object();
	size_t bytes = 0;
	for (void *at = json_object_iter(all); at; at = json_object_iter_next(all, at))
		bytes += json_object_iter_key_len(at) + LABEL_OVERHEAD;
	for (void *at = json_object_iter(all); at; at = json_object_iter_next(all, at)) {
		if (bytes > LABELS_BYTES_MAX)
			bytes -= json_object_iter_key_len(at) + LABEL_OVERHEAD;
		else
			json_object_set_new(newest, json_object_iter_key(at),
			                    json_copy(json_object_iter_value(at)));
	}
	return newest;
}

int meta_export(struct meta *m, json_t **ret, struct err *err)
{
	_cleanup_buf_ struct buf text = BUF_INIT(SIZE_MAX / 4);
	_cleanup_json_ json_t *all = json_pack("{s:[], s:[]}", "catalog", "tables");
	meta_rdlock(m);
	_cleanup_json_ json_t *labels = newest_labels(m->state.old_labels);
	struct meta_state carried = m->state;
	carried.transactions = NULL; /* large, and no restore reads them */
	carried.old_labels = labels;
	meta_snapshot_encode(&carried, &text);
	meta_rdunlock(m);
	for (struct str rest = str_trim(buf_str(&text)), line; str_split(&rest, '\n', &line);) {
		_cleanup_json_ json_t *entry = NULL;
		if (data_json_parse(line, &entry, err) < 0)
			return err_wrap(err, "Cannot export the catalog");
		if (data_is(entry, "k", "table") && !data_get(entry, "discarded") &&
		    !meta_is_hidden(data_text(entry, "def.name")))
			json_array_append(data_get(all, "tables"), entry);
		else if (is_exported(entry))
			json_array_append(data_get(all, "catalog"), entry);
	}
	*ret = TAKE_PTR(all);
	return 0;
}

/* Passwords are left out, because a restore keeps those of the new cluster. NULL: the entry is not compared. */
static char *identity_of(const json_t *entry)
{
	if (data_is(entry, "k", "user") || data_is(entry, "kind", META_CATALOG))
		return xasprintf("%s %s", data_text(entry, "k"), data_text(entry, "name"));
	if (data_is(entry, "k", "db") || data_is(entry, "k", "account") ||
	    data_is(entry, "k", "group"))
		return data_json_text(entry);
	return NULL;
}

/* Each compaction raises the version by one. A materialized view follows its tables. */
static bool table_matches(const json_t *then, const json_t *now, const json_t *compactions)
{
	static const char *const same[] = { "def.db", "def.name", "def.view", "schema" };
	int64_t version = data_get_int(then, "version", 0), expected = version;
	for (size_t i = 0; i < ARRAY_LEN(same); i++)
		if (data_get(then, same[i]) != data_get(now, same[i]) &&
		    !json_equal(data_get(then, same[i]), data_get(now, same[i])))
			return false;
	DATA_EACH(load, compactions)
		expected += data_get_int(load, "table", 0) == data_get_int(then, "id", 0) &&
		            data_get_int(load, "version", 0) > version;
	return data_get_int(now, "version", 0) == expected ||
	       json_object_get(data_get(now, "def.properties"), META_MATERIALIZED);
}

bool meta_matches_export(struct meta *m, const json_t *exported)
{
	_cleanup_json_ json_t *now = NULL, *present = json_object(), *compactions = json_array();
	if (meta_export(m, &now, &(struct err)ERR_INIT) < 0)
		return false;
	DATA_EACH(entry, data_get(now, "catalog")) {
		autofree char *identity = identity_of(entry);
		if (identity)
			json_object_set_new(present, identity, json_true());
		if (data_is(entry, "k", "load") && data_is(entry, "user", META_COMPACTION_USER))
			json_array_append(compactions, entry);
	}
	DATA_EACH(entry, data_get(exported, "catalog")) {
		autofree char *identity = identity_of(entry);
		if (identity && !json_object_get(present, identity))
			return false;
	}
	const json_t *tables = data_get(now, "tables");
	DATA_EACH(table, data_get(exported, "tables"))
		if (!table_matches(table, data_find_int(tables, "id", data_get_int(table, "id", 0)),
		                   compactions))
			return false;
	return json_array_size(tables) == json_array_size(data_get(exported, "tables"));
}

/* From level 15, databases without contents do not count: an operator creates the declared ones before it hears of a restore. */
static bool has_used_databases(const struct meta_state *s)
{
	return s->dbs.n &&
	       (s->level < META_LEVEL_15 || json_object_get(s->definitions, META_FUNCTION) ||
	        json_object_get(s->definitions, META_DB_VOLUME) ||
	        json_object_get(s->definitions, META_ROW_POLICY) ||
	        json_object_get(s->definitions, META_MASKING_POLICY) ||
	        json_object_get(s->definitions, META_LOAD_JOB));
}

/* Earlier loads count as well: caches know their tables by ids that are about to mean other tables. */
static int check_unused(const struct meta_state *s, struct err *err)
{
	if (has_used_databases(s) || s->tables.n || s->loads.n ||
	    json_object_get(s->definitions, META_CATALOG))
		return err_set(err, SQL_ERR(1064),
		               "Cannot restore a cluster snapshot into a cluster that has, or had, "
		               "tables, databases in use or catalogs; use a new cluster");
	return 0;
}

int meta_check_unused(struct meta *m, struct err *err)
{
	meta_rdlock(m);
	int rc = check_unused(&m->state, err);
	meta_rdunlock(m);
	return rc;
}

static int decode(const json_t *p, struct meta_state *ret, struct err *err)
{
	static const char *const lists[] = { "catalog", "tables" };
	_cleanup_buf_ struct buf text = BUF_INIT(SIZE_MAX / 4);
	for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
		DATA_EACH(entry, data_get(p, lists[i])) {
			(void)data_json_dump(entry, &text);
			(void)buf_addc(&text, '\n');
		}
	}
	return meta_snapshot_decode(buf_str(&text), ret, err);
}

static int check_replicas(struct meta_state *s, const json_t *tables, struct err *err)
{
	DATA_EACH(table, tables)
		DATA_EACH(tablet, data_get(table, "tablets"))
			DATA_EACH(node, data_get(tablet, "replicas"))
				if (!meta_state_node(s, json_integer_value(node)))
					return err_set(err, -ENOENT,
					               "A BE was dropped during the restore");
	return 0;
}

/* They get new ids, because dropping a definition revokes the grants on its id. */
static int keep_definitions(const struct meta_state *s, const char *origin, struct meta_state *into,
                            struct err *err)
{
	_cleanup_json_ json_t *all = meta_state_definitions(s, NULL);
	json_array_append_new(
		all, json_pack("{s:s, s:s, s:{}}", "kind", META_ORIGIN, "name", origin, "is"));
	DATA_EACH(d, all) {
		if (data_is(d, "kind", META_ANCESTOR)) /* from the restore of an empty cluster */
			continue;
		if (data_is(d, "kind", META_PROTECTED_NAME)) /* its policies are gone */
			continue;
		if (data_is(d, "kind", META_VOLUME)) /* the files were restored into this one */
			(void)json_object_del(json_object_get(into->definitions, META_VOLUME),
			                      data_text(d, "name"));
		if (data_is(d, "kind", META_ACCOUNT_STATUS) &&
		    !data_get_bool(d, "is.locked", false))
			json_object_set_new(d, "if_not_exists",
			                    json_true()); /* either lock holds */
		else if (meta_controls_logins(d))
			(void)json_object_del(
				json_object_get(into->definitions, data_text(d, "kind")),
				data_text(d, "name"));
		if (meta_apply_define(into, d, NULL, err) < 0)
			return err->code;
	}
	return 0;
}

/* Existing users keep their passwords, so that the operator and the nodes can still log in. */
static void keep_accounts(struct meta_state *s, struct meta_state *into)
{
	_cleanup_json_ json_t *keys = json_array();
	const char *key;
	void *account;
	for (size_t i = 0; i < s->users.n; i += 2)
		if (*s->users.v[i + 1] || strcmp(s->users.v[i], "root") == 0 ||
		    !meta_state_account(into, s->users.v[i], false))
			meta_state_set_user(into, s->users.v[i], s->users.v[i + 1]);
	for (size_t at = 0; map_next(s->accounts, &at, &key, &account);)
		if (!map_get(into->accounts, key))
			json_array_append_new(keys, json_string(key));
	DATA_EACH(one, keys)
		map_put(into->accounts, json_string_value(one),
		        map_take(s->accounts, json_string_value(one)));
}

/* Their ids are about to mean other objects, so the grants on them go. */
static void keep_empty_databases(struct meta_state *s, struct meta_state *into)
{
	for (size_t i = 0; i < s->dbs.n; i++) {
		meta_grants_forget_db(s, s->dbs.v[i].id);
		if (!meta_state_db(into, s->dbs.v[i].name))
			meta_state_add_db(into, into->next_id++, s->dbs.v[i].name);
	}
}

int meta_apply_restore_cluster(struct meta_state *s, const json_t *p, json_t **ret_result,
                               struct err *err)
{
	_cleanup_(meta_state_free) struct meta_state from;
	meta_state_init(&from);
	(void)ret_result;
	if (check_unused(s, err) < 0 || decode(p, &from, err) < 0 ||
	    check_replicas(s, data_get(p, "tables"), err) < 0)
		return err->code = SQL_ERR(1064);
	from.next_id = from.next_id > s->next_id ? from.next_id : s->next_id;
	if (keep_definitions(s, data_text(p, "name"), &from, err) < 0)
		return err->code;
	keep_empty_databases(s, &from);
	keep_accounts(s, &from);
	s->next_id = from.next_id;
	s->next_txn = from.next_txn > s->next_txn ? from.next_txn : s->next_txn;
	SWAP(s->dbs, from.dbs);
	SWAP(s->tables, from.tables);
	SWAP(s->table_names, from.table_names);
	SWAP(s->loads, from.loads);
	SWAP(s->labels, from.labels);
	if (s->level >= META_LEVEL_13) /* older releases apply the command without them */
		SWAP(s->old_labels, from.old_labels);
	SWAP(s->users, from.users);
	SWAP(s->accounts, from.accounts);
	SWAP(s->variables, from.variables);
	SWAP(s->groups, from.groups);
	SWAP(s->definitions, from.definitions);
	return 0;
}

/* Tables of information_schema beyond names and columns: how tables are made, who may what, variables. */
#include "engine/catalog/state/access/login.h"
#include "engine/sql/session/infoschema.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/vars.h"
#include "engine/parser/dialect/syntax.h"
#include "engine/parser/grammar/create_table.h"
#include "lib/data/json.h"

/* `a`, `b` */
static void add_names(struct sql_rows *rows, char *const *names, size_t n)
{
	_cleanup_buf_ struct buf all = BUF_INIT(SQL_TEXT_MAX);
	for (size_t i = 0; i < n; i++)
		sql_add_name(&all, i ? ", " : "", names[i]);
	sql_rows_add(rows, buf_cstr(&all));
}

static void add_config(const struct sql_session *s, struct sql_rows *rows,
                       const struct meta_table *t, bool declared)
{
	static const char *const models[META_KEYS_TYPES] = { "", "DUP_KEYS", "PRIMARY_KEYS",
		                                             "UNIQUE_KEYS", "AGG_KEYS" };
	autofree char **keys = xcalloc(t->n_columns + 1, sizeof(*keys));
	size_t n = 0;
	for (size_t i = 0; i < t->n_columns; i++) {
		if (t->columns[i].key)
			keys[n++] = t->columns[i].name;
	}
	bool unique = t->keys_type == META_KEYS_PRIMARY || t->keys_type == META_KEYS_UNIQUE;
	sql_rows_add(rows, t->db);
	sql_rows_add(rows, t->name);
	sql_rows_add(rows, "OLAP");
	sql_rows_add(rows, models[t->keys_type]);
	add_names(rows, keys, unique ? n : 0);
	_cleanup_buf_ struct buf partition_key = BUF_INIT(SQL_TEXT_MAX);
	DATA_EACH(c, t->partitions ? json_object_get(t->partitions->by, "columns") : NULL)
		sql_add_name(&partition_key, c_at ? ", " : "", data_text(c, "name"));
	sql_rows_add(rows, buf_cstr(&partition_key));
	add_names(rows, t->distribution, t->n_distribution);
	sql_rows_add(rows, t->n_distribution ? "HASH" : "RANDOM");
	sql_rows_addf(rows, "%d",
	              json_object_get(t->properties, SQL_AUTO_BUCKETS) ? 0 : t->buckets);
	_cleanup_buf_ struct buf sort_key = BUF_INIT(SQL_TEXT_MAX);
	DATA_EACH(c, t->sort_key)
		sql_add_name(&sort_key, c_at ? ", " : "", json_string_value(c));
	sql_rows_add(rows, buf_cstr(&sort_key));
	_cleanup_json_ json_t *properties = json_object();
	const char *name;
	json_t *value;
	json_object_foreach(t->properties, name, value)
	{
		if (strncmp(name, "roost.", 6) != 0)
			json_object_set(properties, name, value);
	}
	autofree char *replicas = xasprintf("%d", t->replication_num);
	if (!declared || json_object_get(properties, "replication_num") ||
	    t->replication_num == (s->server->shared_data ? 1 : 3))
		json_object_set_new(properties, "replication_num", json_string(replicas));
	autofree char *text = json_dumps(properties, JSON_COMPACT | JSON_SORT_KEYS);
	sql_rows_add(rows, text);
	sql_rows_addf(rows, "%lld", (long long)t->id);
}

static void add_configs(struct sql_session *s, struct sql_rows *rows, bool declared)
{
	struct meta *m = s->server->meta;
	size_t at = 0;
	meta_rdlock(m);
	for (const struct meta_table *t = sql_next_table(s, NULL, &at); t;
	     t = sql_next_table(s, NULL, &at)) {
		if (!t->view)
			add_config(s, rows, t, declared);
	}
	meta_rdunlock(m);
}

void sql_infoschema_config(struct sql_session *s, struct sql_rows *rows)
{
	add_configs(s, rows, false);
}

void sql_infoschema_declared_config(struct sql_session *s, struct sql_rows *rows)
{
	sql_rows_init(rows, SQL_CONFIG_COLUMNS);
	add_configs(s, rows, true);
}

void sql_infoschema_user_privileges(struct sql_session *s, struct sql_rows *rows)
{
	static const char *const all[] = { "SELECT", "INSERT", "UPDATE", "DELETE", "CREATE",
		                           "DROP",   "ALTER",  "SUPER",  "PROCESS" };
	for (size_t i = 0; i < ARRAY_LEN(all); i++) {
		sql_rows_addf(rows, META_USER, META_USER_ARG(s->user));
		sql_rows_add(rows, "def");
		sql_rows_add(rows, all[i]);
		sql_rows_add(rows, "YES");
	}
}

static void add_tablet(const struct meta_table *t, const struct meta_tablet *tablet,
                       struct sql_rows *rows)
{
	int64_t count = 0, bytes = 0;
	for (size_t i = 0; i < tablet->n_rowsets; i++) {
		count += (int64_t)tablet->rowsets[i].rows;
		bytes += (int64_t)tablet->rowsets[i].bytes;
	}
	for (size_t i = 0; i < tablet->n_replicas; i++) {
		const int64_t cells[] = { tablet->replicas[i],        t->id, tablet->id, t->version,
			                  (int64_t)tablet->n_rowsets, count, bytes };
		for (size_t k = 0; k < ARRAY_LEN(cells); k++)
			sql_rows_addf(rows, "%lld", (long long)cells[k]);
	}
}

void sql_infoschema_tablets(struct sql_session *s, struct sql_rows *rows)
{
	size_t at = 0;
	meta_rdlock(s->server->meta);
	for (const struct meta_table *t; (t = sql_next_table(s, NULL, &at));)
		for (size_t i = 0, n = sql_sees_sizes(s, t) ? t->n_tablets : 0; i < n; i++)
			add_tablet(t, &t->tablets[i], rows);
	meta_rdunlock(s->server->meta);
}

static void add_role(struct sql_session *s, const char *role, bool usual, struct sql_rows *rows)
{
	if (!meta_has_role(
		    s->server->meta,
		    &(struct meta_who){ .user = s->user, .groups = s->groups, .client = true },
		    role) &&
	    (strcmp(s->user, "root") != 0 || strcmp(role, "root") != 0))
		return;
	for (int i = 0; i < 2; i++) {
		sql_rows_addf(rows, "%.*s", STR_ARG(meta_user_name(s->user)));
		sql_rows_add(rows, meta_user_hosts(s->user));
	}
	const char *const rest[] = { role, "%", "NO", usual ? "YES" : "NO", "NO" };
	for (size_t i = 0; i < ARRAY_LEN(rest); i++)
		sql_rows_add(rows, rest[i]);
}

void sql_infoschema_roles(struct sql_session *s, struct sql_rows *rows)
{
	struct meta *m = s->server->meta;
	const struct meta_who at_login = { .user = s->user, .groups = s->groups, .client = true };
	size_t at = 0;
	meta_rdlock(m);
	for (size_t i = 0; meta_built_in_role(i); i++)
		add_role(s, meta_built_in_role(i),
		         meta_role_is_active(m, &at_login, meta_built_in_role(i)), rows);
	for (const struct meta_account *a; (a = meta_next_account(m, &at));)
		if (a->is_role && !meta_role_is_built_in(a->name))
			add_role(s, a->name, meta_role_is_active(m, &at_login, a->name), rows);
	meta_rdunlock(m);
}

void sql_infoschema_global_variables(struct sql_session *s, struct sql_rows *rows)
{
	sql_var_list(s, SQL_SCOPE_GLOBAL, rows);
}

void sql_infoschema_session_variables(struct sql_session *s, struct sql_rows *rows)
{
	sql_var_list(s, SQL_SCOPE_SESSION, rows);
}

#include "engine/sql/show/infoschema_txns.h"

#include "engine/catalog/meta/txn.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/run.h"
#include "engine/sql/show/project.h"
#include "lib/base/map.h"
#include "lib/data/json.h"

static char *key_of(int64_t table, int64_t version)
{
	return xasprintf("%lld/%lld", (long long)table, (long long)version);
}

static void add_numbers(struct sql_rows *rows, const int64_t *v, size_t n)
{
	for (size_t i = 0; i < n; i++)
		sql_rows_addf(rows, "%lld", (long long)v[i]);
}

static void add_rowsets(struct sql_rows *rows, const struct map *loads, int64_t table,
                        const struct meta_tablet *t)
{
	for (size_t i = 0; i < t->n_rowsets; i++) {
		const struct meta_rowset *r = &t->rowsets[i];
		autofree char *key = key_of(table, r->version);
		const struct meta_load *l = map_get(loads, key);
		for (size_t k = 0; l && k < t->n_replicas; k++) {
			add_numbers(rows,
			            (int64_t[]){ t->replicas[k], l->txn, l->txn,
			                         r->partition ? r->partition : table, t->id },
			            5);
			sql_rows_add(rows, NULL);
			add_numbers(rows, (int64_t[]){ l->ts / 1000, l->ts / 1000 }, 2);
			SQL_ROWS_ADD(rows, r->id, "1", NULL);
			add_numbers(rows,
			            (int64_t[]){ (int64_t)r->rows, (int64_t)r->bytes, r->version },
			            3);
		}
	}
}

void sql_infoschema_be_txns(struct sql_session *s, struct sql_rows *rows)
{
	struct map *loads = map_new(NULL);
	size_t at = 0;
	meta_rdlock(s->server->meta);
	for (const struct meta_load *l; (l = meta_next_load(s->server->meta, &at));) {
		autofree char *key = key_of(l->table, l->version);
		if (l->rows && strcmp(l->state, "FINISHED") == 0)
			map_put(loads, key, (void *)l);
	}
	at = 0;
	for (const struct meta_table *t; (t = sql_next_table(s, NULL, &at));)
		for (size_t i = 0, n = sql_sees_sizes(s, t) ? t->n_tablets : 0; i < n; i++)
			add_rowsets(rows, loads, t->id, &t->tablets[i]);
	meta_rdunlock(s->server->meta);
	map_free(loads);
}

void sql_infoschema_running_txns(struct sql_session *s, struct sql_rows *rows)
{
	_cleanup_json_ json_t *open = meta_txn_list(s->server->meta);
	meta_rdlock(s->server->meta);
	DATA_EACH(txn, open) {
		const struct meta_table *t =
			meta_table_by_id(s->server->meta, data_get_int(txn, "table", 0));
		const bool on_worker = *data_text(txn, "worker");
		const int64_t began = data_get_int(txn, "ts", 0);
		if (!t || !sql_sees_table(s, t))
			continue;
		sql_project_json(rows, txn, "txn");
		SQL_ROWS_ADD(rows, "0", data_text(txn, "label"), t->db, t->name,
		             json_object_get(txn, "prepared") ? "PREPARED" : "PREPARE",
		             data_text(txn, on_worker ? "worker" : "fe"),
		             on_worker ? "BACKEND_STREAMING" : "FRONTEND", NULL);
		sql_rows_add_time(rows, began);
		sql_rows_addn(rows, 4, NULL);
		add_numbers(rows, (int64_t[]){ 0, data_get_int(txn, "until", 0) - began }, 2);
		sql_rows_addn(rows, 5, NULL);
	}
	meta_rdunlock(s->server->meta);
}

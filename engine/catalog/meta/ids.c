/* Numbers of AUTO_INCREMENT columns: each is given once. The leader counts in memory; a property of the table says how far it may
 * have come, so that the next leader goes on behind that. */
#include <errno.h>
#include <string.h>

#include "engine/catalog/meta/forward.h"
#include "engine/catalog/state/frontends.h"
#include "engine/catalog/state/meta_priv.h"
#include "engine/catalog/meta/txn.h"
#include "engine/catalog/meta/txn_forward.h"
#include "engine/catalog/meta/ids.h"
#include "engine/common/types/names.h"
#include "engine/catalog/state/apply/guard.h"
#include "lib/base/clock.h"
#include "lib/data/json.h"

enum { AHEAD = 100000 }; /* so many more are noted at once */

#define EXHAUSTED (INT64_MAX - META_IDS_MAX - AHEAD)
#define NOTED "roost.auto_increment"

static struct meta_ids *entry(struct meta *m, int64_t table)
{
	for (size_t i = 0; i < m->txns.ids.n; i++)
		if (m->txns.ids.v[i].table == table)
			return &m->txns.ids.v[i];
	struct meta_ids *ids = vec_more(&m->txns.ids);
	*ids = (struct meta_ids){ .table = table };
	return ids;
}

static int missing(int64_t table, struct err *err)
{
	return err_set(err, SQL_ERR(1146), "Table %lld doesn't exist any more", (long long)table);
}

static int note(struct meta *m, struct meta_ids *ids, int64_t most, struct err *err)
{
	autofree char *text = xasprintf("%lld", (long long)most);
	meta_rdlock(m);
	const struct meta_table *t = meta_table_by_id(m, ids->table);
	json_t *p = t ? meta_guarded_note(t, NOTED, text) : NULL;
	meta_rdunlock(m);
	if (!p)
		return missing(ids->table, err);
	int rc = meta_submit_in(m, ids->term, META_ALTER_TABLE, p, NULL, err);
	if (rc == 0)
		ids->most = most;
	return rc;
}

int64_t meta_ids_bound(const struct meta_table *t)
{
	int64_t most = 0;
	const char *noted = json_string_value(json_object_get(t->properties, NOTED));
	return noted && str_to_i64(str_of(noted), &most) >= 0 ? most : 0;
}

/* Reserves n values above `held`. */
static int reserve(struct meta *m, int64_t table, int64_t held, int64_t n, int64_t *ret_first,
                   struct err *err)
{
	uint64_t term = meta_term(m);
	if (!term)
		return err_set(err, -EAGAIN, "this front end does not lead");
	meta_rdlock(m);
	const struct meta_table *t = meta_table_by_id(m, table);
	int64_t most = t ? meta_ids_bound(t) : 0;
	meta_rdunlock(m);
	if (!t)
		return missing(table, err);
	pthread_mutex_lock(&m->txns.ids_lock);
	struct meta_ids *ids = entry(m, table);
	if (ids->term != term)
		*ids = (struct meta_ids){
			.table = table, .term = term, .next = most + 1, .most = most
		};
	int rc = 0;
	if (held >= ids->next)
		ids->next = (held < EXHAUSTED ? held : EXHAUSTED) + 1;
	if (n > META_IDS_MAX || (n && ids->next > EXHAUSTED))
		rc = err_set(err, SQL_ERR(1467),
		             "Failed to read auto-increment value from storage "
		             "engine: %lld more are too many",
		             (long long)n);
	else if (ids->next + n - 1 > ids->most)
		rc = note(m, ids, ids->next + n + AHEAD - 1, err);
	if (rc == 0) {
		*ret_first = ids->next;
		ids->next += n;
	}
	pthread_mutex_unlock(&m->txns.ids_lock);
	return rc;
}

int meta_take_ids(struct meta *m, int64_t table, int64_t n, int64_t *ret_first, struct err *err)
{
	return meta_follows(m) ? meta_txn_ask_ids(m, table, 0, n, ret_first, err)
	                       : reserve(m, table, 0, n, ret_first, err);
}

int meta_raise_ids(struct meta *m, int64_t table, int64_t held, struct err *err)
{
	int64_t next = 0;
	if (held <= 0)
		return 0;
	return meta_follows(m) ? meta_txn_ask_ids(m, table, held, 0, &next, err)
	                       : reserve(m, table, held, 0, &next, err);
}

int64_t meta_greatest_id(const json_t *pieces)
{
	int64_t held = 0;
	DATA_EACH(piece, pieces)
		held = data_get_int(piece, "max_id", 0) > held ? data_get_int(piece, "max_id", 0)
		                                               : held;
	return held;
}

static int check_overlap(const json_t *pieces, struct err *err)
{
	DATA_EACH(piece, pieces) {
		int64_t low = data_get_int(piece, "explicit_ids.0", 0),
			high = data_get_int(piece, "explicit_ids.1", 0);
		DATA_EACH(other, low ? pieces : NULL)
			if (low <= data_get_int(other, "generated_ids.1", 0) &&
			    high >= data_get_int(other, "generated_ids.0", 0))
				return err_set(err, SQL_ERR(1062), META_IDS_OVERLAP);
	}
	return 0;
}

int meta_check_ids(struct meta *m, int64_t table, const json_t *pieces, struct err *err)
{
	int rc = check_overlap(pieces, err);
	if (rc < 0)
		(void)meta_raise_ids(m, table, meta_greatest_id(pieces), &(struct err)ERR_INIT);
	return rc;
}

int meta_skip_ids(struct meta *m, int64_t table, const json_t *pieces, struct err *err)
{
	int64_t held = meta_greatest_id(pieces);
	int rc = held ? reserve(m, table, held, 0, &(int64_t){ 0 }, err) : 0;
	if (rc == 0)
		return check_overlap(pieces, err);
	return rc == SQL_ERR(1146) ? 0 : rc; /* the commit reports that */
}

bool meta_is_auto(const char *type, const char *default_text)
{
	return default_text && strcmp(default_text, META_AUTO) == 0 &&
	       types_kind_of(type) == TYPES_BIGINT;
}

bool meta_column_is_auto(const struct meta_column *c)
{
	return meta_is_auto(c->type, c->default_text);
}

const struct meta_column *meta_auto_column(const struct meta_table *t)
{
	for (size_t i = 0; i < t->n_columns; i++)
		if (meta_column_is_auto(&t->columns[i]))
			return &t->columns[i];
	return NULL;
}

int meta_give_ids(struct meta *m, int64_t table, json_t *columns, int64_t bytes, struct err *err)
{
	int64_t first = 0;
	DATA_EACH(column, columns) {
		if (!meta_is_auto(data_text(column, "type"), data_text(column, "default")))
			continue;
		int rc = meta_take_ids(m, table,
		                       bytes > 0 && bytes < META_IDS_MAX ? bytes : META_IDS_MAX,
		                       &first, err);
		if (rc < 0)
			return rc;
		json_object_del(column, "default");
		json_object_set_new(column, "auto", json_integer(first));
	}
	return 0;
}

#include "engine/executor/input/lookup.h"

#include <errno.h>

#include "engine/common/exec/lookup.h"
#include "engine/common/types/value.h"
#include "engine/executor/scan/lookup.h"
#include "lib/data/json.h"

struct results {
	struct buf bytes;
	uint32_t n, offsets[EXEC_LOOKUP_KEYS + 1];
};

static bool stored_number(const struct scan_type *type, const json_t *value, int64_t *ret)
{
	static const int64_t day_us = 86400000000;
	*ret = json_integer_value(value);
	if (type->id != XCHG_DATE && type->id != XCHG_TIMESTAMP)
		return json_is_integer(value) && type->digits && !type->scale;
	if (!json_is_string(value) || !types_time_of(data_str(value), ret))
		return false;
	*ret /= type->id == XCHG_DATE ? day_us : 1;
	return true;
}

static bool add_equality(struct scan_source *s, const char *name, const json_t *value)
{
	size_t column = scan_source_column(s, name);
	if (column == s->columns.n)
		return false;
	const struct scan_type *type = &s->columns.v[column].type;
	bool text = type->id == XCHG_VARCHAR;
	int64_t number = 0;
	if (text ? !json_is_string(value) : !stored_number(type, value, &number))
		return false;
	struct scan_predicate *p = scan_predicate_new(text ? SCAN_STRING_IN : SCAN_RANGE, column);
	p->low = p->high = number;
	if (text) {
		scan_predicate_add_string(p, data_str(value));
		scan_predicate_finish_list(p);
	}
	vec_push(&s->filters, p);
	return true;
}

static int look_up(const struct scan_lookup *l, const json_t *where, const json_t *key,
                   struct buf *out, struct err *err)
{
	struct scan_source *s = l->source;
	size_t before = s->filters.n;
	bool good = true;
	DATA_EACH(name, where)
		good = good && add_equality(s, data_str(name).p, json_array_get(key, name_at));
	int rc = good ? scan_lookup(l, out, err) : SCAN_LOOKUP_DECLINED;
	while (s->filters.n > before)
		scan_predicate_free(s->filters.v[--s->filters.n]);
	return rc;
}

static bool add_column(struct scan_lookup *l, const char *name)
{
	size_t at = l->from[l->n_columns] = scan_source_column(l->source, name);
	if (at == l->source->columns.n)
		return false;
	struct xchg_column *c = &l->columns[l->n_columns++];
	c->name = l->source->columns.v[at].name;
	return xchg_type_parse(l->source->columns.v[at].type_name, c, NULL) == 0 &&
	       c->type != XCHG_NESTED;
}

/* source is NULL if the input needs SQL: for older formats, schema changes or aggregation. */
static int run_input(struct scan_source *source, const json_t *lookup, struct results *r,
                     struct err *err)
{
	const json_t *select = json_object_get(lookup, "select"),
		     *keys = json_object_get(lookup, "keys");
	size_t n = json_array_size(select);
	if (!n || n > XCHG_COLUMNS_MAX || r->n + json_array_size(keys) > EXEC_LOOKUP_KEYS)
		return err_set(err, -EINVAL,
		               "kept.lookups: 1 to %d columns and at most %d keys are allowed",
		               XCHG_COLUMNS_MAX, EXEC_LOOKUP_KEYS);
	autofree struct xchg_column *columns = xcalloc(n, sizeof(*columns));
	autofree size_t *from = xcalloc(n, sizeof(*from));
	struct scan_lookup l = { source, columns, from, 0,
		                 (uint64_t)data_get_int(lookup, "limit", INT64_MAX) };
	bool good = source != NULL;
	DATA_EACH(name, select)
		good = good && add_column(&l, data_str(name).p);
	DATA_EACH(key, keys) {
		int rc = good ? look_up(&l, json_object_get(lookup, "where"), key, &r->bytes, err)
		              : 0;
		if (rc < 0)
			return rc;
		r->offsets[++r->n] = (uint32_t)r->bytes.len;
	}
	return 0;
}

int duck_lookups(struct duck_task *t, const json_t *lookups, struct duck_emit *to, struct err *err)
{
	struct results r = { .bytes = BUF_INIT((size_t)EXEC_LOOKUP_KEYS * SCAN_LOOKUP_BYTES) };
	_cleanup_json_ json_t *columns =
		json_pack("[{s:s, s:s}]", "name", "result", "type", "BLOB");
	int rc = duck_columns_parse(columns, to->columns, err);
	for (size_t i = 0; rc == 0 && i < t->inputs.n; i++)
		rc = run_input(t->inputs.v[i].source, json_array_get(lookups, i), &r, err);
	const struct xchg_vector all = { NULL, (const uint8_t *)buf_cstr(&r.bytes), r.offsets };
	if (rc == 0)
		rc = to->open(to->arg, err);
	if (rc == 0)
		rc = to->take(to->arg, &(struct xchg_block){ r.n, &all }, err);
	buf_free(&r.bytes);
	return rc;
}

/* roost_partition(routes, value…): the id of a row's partition, by binary search. Ranges have one value, and integers are BIGINTs.
 * roost_has_partition(routes, value…): whether there is one.
 * roost_partition_values('', value…): the values as the catalog spells them, such as ["2024-01-01","berlin"]. */
#include <stdatomic.h>

#include "engine/common/exchange/text.h"
#include "engine/common/rowset/routes.h"
#include "engine/executor/db/emit.h"
#include "engine/executor/output/partition.h"
#include "engine/executor/types/keys.h"
#include "engine/common/segment/value.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"

struct key {
	/* For NULL, text.p is NULL. It sorts first, and so is in a range without a lower bound. */
	struct str text;
	int64_t number;
};

struct route {
	struct key from, to;
	struct str id;
};

struct router {
	atomic_int owners;
	char *text;
	VEC(struct route) routes;
	bool numeric, ranges, lists;
};

static int compare(const struct key *a, const struct key *b)
{
	if (!a->text.p || !b->text.p)
		return !b->text.p - !a->text.p;
	if (a->number != b->number)
		return a->number < b->number ? -1 : 1;
	return segment_compare(a->text, b->text);
}

static int by_lower_bound(const void *a, const void *b)
{
	return compare(&((const struct route *)a)->from, &((const struct route *)b)->from);
}

static struct key bound_of(const struct router *r, struct str text)
{
	struct key k = { .text = text };
	if (r->numeric && text.p && str_to_i64(text, &k.number) == 0)
		k.text.len = 0;
	return k;
}

static void *router_share(void *arg)
{
	((struct router *)arg)->owners++;
	return arg;
}

static void router_free(void *arg)
{
	struct router *r = arg;
	if (--r->owners > 0)
		return;
	vec_free(&r->routes);
	duckdb_free(r->text);
	free(r);
}

static void bind_routes(duckdb_bind_info info)
{
	duckdb_expression key = duckdb_scalar_function_bind_get_argument(info, 1);
	duckdb_logical_type type = duckdb_expression_return_type(key);
	duckdb_type id = duckdb_get_type_id(type);
	duckdb_destroy_logical_type(&type);
	duckdb_destroy_expression(&key);
	struct router *r = xmalloc(sizeof(*r));
	*r = (struct router){ .owners = 1, .text = duck_first_argument(info) };
	struct str rest = str_of(r->text);
	r->lists = str_starts(rest, "l");
	r->numeric = !r->lists && id == DUCKDB_TYPE_BIGINT;
	for (struct rowset_route one; rowset_route_next(&rest, &one); r->ranges = one.range)
		vec_push(&r->routes,
		         (struct route){ bound_of(r, one.from), bound_of(r, one.to), one.id });
	if (r->routes.n)
		qsort(r->routes.v, r->routes.n, sizeof(*r->routes.v), by_lower_bound);
	if (rest.len)
		duckdb_scalar_function_bind_set_error(info, "output.partitions: malformed routes");
	duckdb_scalar_function_set_bind_data(info, r, router_free);
	duckdb_scalar_function_set_bind_data_copy(info, router_share);
}

static const struct route *find(const struct router *r, const struct key *k)
{
	size_t low = 0;
	for (size_t high = r->routes.n; low < high;) {
		size_t middle = (low + high) / 2;
		if (compare(&r->routes.v[middle].from, k) <= 0)
			low = middle + 1;
		else
			high = middle;
	}
	if (!low)
		return NULL;
	const struct route *at = &r->routes.v[low - 1];
	bool holds =
		r->ranges ? !at->to.text.p || compare(k, &at->to) < 0 : compare(k, &at->from) == 0;
	return holds ? at : NULL;
}

/* The text has a fraction of a second only if that is not zero. p is NULL for NULL. */
static struct str text_of(const struct duck_keys *k, size_t column, size_t row,
                          char room[static XCHG_VALUE_TEXT])
{
	const struct datum *d = duck_keys_at(k, column, row);
	const struct xchg_column *type = &k->types[column];
	if (!d->known || d->text.p)
		return d->text;
	const char *end =
		xchg_value_text(type, (const uint8_t *)&d->number, xchg_width(type), room);
	return (struct str){ room, (size_t)(end - room) };
}

/* The key of a list is a tuple as in engine/common/rowset/routes.h. */
static struct key key_of(const struct router *r, const struct duck_keys *k, size_t row,
                         struct buf *text)
{
	const struct datum *d = duck_keys_at(k, 0, row);
	char room[XCHG_VALUE_TEXT];
	if (!r->lists && !d->known)
		return (struct key){ 0 };
	if (r->numeric)
		return (struct key){ STR_LIT(""), (int64_t)d->number };
	buf_reset(text);
	for (size_t c = 0; c < k->n_columns; c++) {
		const struct str value = text_of(k, c, row, room);
		if (r->lists)
			(void)(value.p ? buf_addf(text, "%zu:", value.len) : buf_addc(text, '-'));
		if (value.p)
			(void)buf_add(text, value.p, value.len);
	}
	if (!r->lists && k->types->type == XCHG_TIMESTAMP && !strchr(buf_cstr(text), '.'))
		(void)buf_adds(text, ".000000");
	return (struct key){ .text = { buf_cstr(text), text->len } };
}

static void find_rows(duckdb_function_info info, duckdb_data_chunk args, duckdb_vector out,
                      bool *found)
{
	const struct router *r = duckdb_scalar_function_get_bind_data(info);
	duckdb_string_t *ids = duckdb_vector_get_data(out);
	_cleanup_buf_ struct buf text = BUF_INIT(DUCK_SQL_MAX);
	_cleanup_(duck_keys_release) struct duck_keys keys;
	duck_keys_read(&keys, args);
	duck_keys_match(&keys);
	for (size_t i = 0; i < keys.rows; i++) {
		const size_t first = keys.first[i];
		const struct key k = first == i ? key_of(r, &keys, i, &text) : (struct key){ 0 };
		const struct route *to = first == i && !text.overflow ? find(r, &k) : NULL;
		if (found) {
			found[i] = first == i ? to != NULL : found[first];
		} else if (first != i) {
			ids[i] = ids[first];
		} else if (to) {
			duckdb_vector_assign_string_element_len(out, i, to->id.p, to->id.len);
		} else {
			duckdb_scalar_function_set_error(info, DUCK_NO_PARTITION);
			return;
		}
	}
}

static void route_rows(duckdb_function_info info, duckdb_data_chunk args, duckdb_vector out)
{
	find_rows(info, args, out, NULL);
}

static void test_rows(duckdb_function_info info, duckdb_data_chunk args, duckdb_vector out)
{
	find_rows(info, args, out, duckdb_vector_get_data(out));
}

static void spell_values(duckdb_function_info info, duckdb_data_chunk args, duckdb_vector out)
{
	duckdb_string_t *results = duckdb_vector_get_data(out);
	_cleanup_(duck_keys_release) struct duck_keys keys;
	duck_keys_read(&keys, args);
	duck_keys_match(&keys);
	for (size_t i = 0; i < keys.rows; i++) {
		if (keys.first[i] != i) {
			results[i] = results[keys.first[i]];
			continue;
		}
		_cleanup_json_ json_t *values = json_array();
		for (size_t c = 0; c < keys.n_columns; c++) {
			char room[XCHG_VALUE_TEXT];
			const struct str value = text_of(&keys, c, i, room);
			if (json_array_append_new(values, value.p ? json_stringn(value.p, value.len)
			                                          : json_null()) < 0) {
				duckdb_scalar_function_set_error(info,
				                                 "A partition value is not UTF-8");
				return;
			}
		}
		autofree char *text = data_json_text(values);
		duckdb_vector_assign_string_element(out, i, text);
	}
}

duckdb_state duck_part_register(duckdb_connection con)
{
	duckdb_state state = duck_variadic_register(con, "roost_partition", DUCKDB_TYPE_VARCHAR,
	                                            bind_routes, route_rows);
	if (state == DuckDBSuccess)
		state = duck_variadic_register(con, "roost_has_partition", DUCKDB_TYPE_BOOLEAN,
		                               bind_routes, test_rows);
	if (state == DuckDBSuccess)
		state = duck_variadic_register(con, "roost_partition_values", DUCKDB_TYPE_VARCHAR,
		                               NULL, spell_values);
	return state;
}

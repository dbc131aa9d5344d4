/* roost_partition(routes, key): the id of a row's partition, by binary search. The key is a BIGINT or a VARCHAR.
 * roost_has_partition(routes, key): whether there is one. */
#include <errno.h>
#include <stdatomic.h>

#include "engine/common/rowset/routes.h"
#include "engine/executor/db/emit.h"
#include "engine/executor/output/partition.h"
#include "engine/executor/scan/nested.h"
#include "lib/base/vec.h"

struct key {
	struct str
		text; /* p NULL: NULL, which sorts first and so lies in a range without a lower bound */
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
	bool numeric, ranges;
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
	*r = (struct router){ .owners = 1,
		              .text = duck_first_argument(info),
		              .numeric = id == DUCKDB_TYPE_BIGINT };
	struct str rest = str_of(r->text);
	for (struct rowset_route one; rowset_route_next(&rest, &one); r->ranges = one.range)
		vec_push(&r->routes,
		         (struct route){ bound_of(r, one.from), bound_of(r, one.to), one.id });
	if (r->routes.n)
		qsort(r->routes.v, r->routes.n, sizeof(*r->routes.v), by_lower_bound);
	if (rest.len || (!r->numeric && id != DUCKDB_TYPE_VARCHAR))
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

static void find_rows(duckdb_function_info info, duckdb_data_chunk args, duckdb_vector out,
                      bool *found)
{
	const struct router *r = duckdb_scalar_function_get_bind_data(info);
	duckdb_vector keys = duckdb_data_chunk_get_vector(args, 1);
	const void *data = duckdb_vector_get_data(keys);
	const uint64_t *valid = duckdb_vector_get_validity(keys);
	for (size_t i = 0, n = duckdb_data_chunk_get_size(args); i < n; i++) {
		struct key k = { 0 };
		bool present = !valid || segment_bit(valid, i);
		if (present && r->numeric)
			k = (struct key){ STR_LIT(""), ((const int64_t *)data)[i] };
		else if (present)
			k.text = scan_vector_string((const duckdb_string_t *)data + i);
		const struct route *to = find(r, &k);
		if (found) {
			found[i] = to != NULL;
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

static int register_function(duckdb_connection con, const char *name, duckdb_type returns,
                             duckdb_scalar_function_t run, struct err *err)
{
	duckdb_scalar_function f = duckdb_create_scalar_function();
	duckdb_logical_type text = duckdb_create_logical_type(DUCKDB_TYPE_VARCHAR);
	duckdb_logical_type any = duckdb_create_logical_type(DUCKDB_TYPE_ANY);
	duckdb_logical_type result = duckdb_create_logical_type(returns);
	duckdb_scalar_function_set_name(f, name);
	duckdb_scalar_function_add_parameter(f, text);
	duckdb_scalar_function_add_parameter(f, any);
	duckdb_scalar_function_set_return_type(f, result);
	duckdb_scalar_function_set_volatile(f); /* it may fail, so only actual rows may reach it */
	duckdb_scalar_function_set_special_handling(f);
	duckdb_scalar_function_set_bind(f, bind_routes);
	duckdb_scalar_function_set_function(f, run);
	duckdb_state state = duckdb_register_scalar_function(con, f);
	duckdb_destroy_logical_type(&text);
	duckdb_destroy_logical_type(&any);
	duckdb_destroy_logical_type(&result);
	duckdb_destroy_scalar_function(&f);
	return state == DuckDBError ? err_set(err, -EIO, "cannot register %s", name) : 0;
}

int duck_part_register(duckdb_connection con, struct err *err)
{
	int rc = register_function(con, "roost_partition", DUCKDB_TYPE_VARCHAR, route_rows, err);
	return rc < 0 ? rc
	              : register_function(con, "roost_has_partition", DUCKDB_TYPE_BOOLEAN,
	                                  test_rows, err);
}

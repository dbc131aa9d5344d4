/* How long planning takes in a large cluster: nodes, tablets and objects are structs, the planner and DuckDB are the real ones.
 *
 * planbench NODES PIECES local|bucket TIMES: TPC-H Q8 over tables whose largest has PIECES tablets (three replicas each) or
 * objects. Prints one JSON object: median milliseconds of binding and planning, and how many of them are DuckDB's. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/planner/bind/bind.h"
#include "engine/common/exec/exec.h"
#include "engine/planner/placement/plan.h"
#include "engine/common/sqlerr.h"
#include "lib/base/clock.h"
#include "lib/data/json.h"

enum { REPLICAS = 3, TIMES_MAX = 101 };

struct cluster {
	size_t nodes, pieces;
	bool bucket;
	struct exec *parser;
	int64_t duckdb_us; /* of the round that runs */
};

static const struct table {
	const char *name, *columns; /* "name type, …", the distribution column first */
	int64_t rows;
	int share; /* its pieces: one of so many of the largest table's */
} tables[] = {
	{ "lineitem",
	  "l_orderkey BIGINT,l_partkey BIGINT,l_suppkey BIGINT,l_extendedprice "
	  "DECIMAL(15,2),l_discount DECIMAL(15,2)",
	  6000000000, 1 },
	{ "orders", "o_orderkey BIGINT,o_custkey BIGINT,o_orderdate DATE", 1500000000, 4 },
	{ "customer", "c_custkey BIGINT,c_nationkey INTEGER", 150000000, 40 },
	{ "part", "p_partkey BIGINT,p_type VARCHAR", 200000000, 40 },
	{ "supplier", "s_suppkey BIGINT,s_nationkey INTEGER", 10000000, 1000 },
	{ "nation", "n_nationkey INTEGER,n_name VARCHAR,n_regionkey INTEGER", 25, 1 << 30 },
	{ "region", "r_regionkey INTEGER,r_name VARCHAR", 5, 1 << 30 },
};

static const char q8[] =
	"SELECT o_year, sum(CASE WHEN nation = 'BRAZIL' THEN volume ELSE 0 END) / sum(volume) AS "
	"mkt_share FROM ("
	"SELECT year(o_orderdate) AS o_year, l_extendedprice * (1 - l_discount) AS volume, "
	"n2.n_name AS nation "
	"FROM part, supplier, lineitem, orders, customer, nation n1, nation n2, region "
	"WHERE p_partkey = l_partkey AND s_suppkey = l_suppkey AND l_orderkey = o_orderkey AND "
	"o_custkey = c_custkey "
	"AND c_nationkey = n1.n_nationkey AND n1.n_regionkey = r_regionkey AND r_name = 'AMERICA' "
	"AND s_nationkey = n2.n_nationkey AND o_orderdate BETWEEN '1995-01-01' AND '1996-12-31' "
	"AND p_type = 'ECONOMY ANODIZED STEEL') AS all_nations GROUP BY o_year ORDER BY o_year";

static void add_columns(struct plan_table *p, const char *columns)
{
	struct str rest = str_of(columns), one;
	p->columns = xcalloc(8, sizeof(*p->columns));
	while (str_split(&rest, ',', &one)) {
		struct str name;
		if (memchr(one.p, ')', one.len) && !memchr(one.p, ' ', one.len)) {
			/* The second half of DECIMAL(15,2). */
			struct plan_column *last = &p->columns[p->n_columns - 1];
			char *whole = xasprintf("%s,%.*s", last->type, STR_ARG(one));
			free(last->type);
			last->type = whole;
			continue;
		}
		(void)str_split(&one, ' ', &name);
		p->columns[p->n_columns++] =
			(struct plan_column){ .name = xstrndup(name.p, name.len),
			                      .type = xstrndup(one.p, one.len) };
	}
}

static void add_pieces(struct plan_table *p, const struct cluster *c, size_t n)
{
	const int64_t each = p->bytes / (int64_t)n + 1;
	if (c->bucket && n > 1) {
		p->storage = META_BUCKET;
		p->objects = xcalloc(n, sizeof(*p->objects));
		for (; p->n_objects < n; p->n_objects++)
			p->objects[p->n_objects] = (struct plan_object){
				.key = xasprintf("roost/data/%s/%08zu.parquet", p->name,
				                 p->n_objects),
				.etag = xstrdup("0123456789abcdef0123456789abcdef"),
				.bytes = each,
				.rows = each / 40
			};
		return;
	}
	p->storage = META_LOCAL;
	p->tablets = xcalloc(n, sizeof(*p->tablets));
	for (; p->n_tablets < n; p->n_tablets++) {
		struct plan_tablet *t = &p->tablets[p->n_tablets];
		t->id = 1000 + (int64_t)p->n_tablets;
		t->bytes = each;
		for (; t->n_replicas < REPLICAS; t->n_replicas++)
			t->replicas[t->n_replicas] =
				1 + (int64_t)((p->n_tablets + t->n_replicas) % c->nodes);
		vec_push(&t->rowsets,
		         (struct meta_rowset){ .id = "5e65e65e65e612ef0123456789abcdef",
		                               .rows = 1,
		                               .bytes = (uint64_t)each,
		                               .crc = 0x01234567 });
	}
}

static int find(void *arg, const char *db, const char *name, struct plan_table **ret,
                struct err *err)
{
	const struct cluster *c = arg;
	for (size_t i = 0; i < ARRAY_LEN(tables); i++) {
		const struct table *t = &tables[i];
		if (strcmp(t->name, name) != 0)
			continue;
		struct plan_table *p = xcalloc(1, sizeof(*p));
		*p = (struct plan_table){ .id = (int64_t)i + 1,
			                  .version = 2,
			                  .db = xstrdup(db),
			                  .name = xstrdup(name),
			                  .rows = t->rows,
			                  .bytes = t->rows * 40 };
		add_columns(p, t->columns);
		add_pieces(p, c, c->pieces / (size_t)t->share ? c->pieces / (size_t)t->share : 1);
		p->distribution = xcalloc(1, sizeof(char *));
		p->distribution[p->n_distribution++] = xstrdup(p->columns[0].name);
		*ret = p;
		return 0;
	}
	return err_set(err, SQL_ERR(1146), "Table '%s.%s' doesn't exist", db, name);
}

static int optimise(void *arg, const json_t *ddl, const json_t *ast, json_t **ret, struct err *err)
{
	struct cluster *c = arg;
	int64_t from = clock_mono_us();
	int rc = exec_plan(c->parser, ddl, ast, ret, err);
	c->duckdb_us += clock_mono_us() - from;
	return rc;
}

static int one_round(struct cluster *c, const json_t *ast, const struct coord_node *nodes,
                     double *ret_ms, struct err *err)
{
	const struct bind_catalog catalog = { .table = find, .arg = c };
	const struct plan_input in = { .nodes = nodes,
		                       .n_nodes = c->nodes,
		                       .s3_json = "{\"bucket\":\"b\"}",
		                       .spread = 1,
		                       .optimise = optimise,
		                       .optimise_arg = c };
	_cleanup_(plan_query_freep) struct plan_query *q = NULL;
	_cleanup_(coord_dag_freep) struct coord_dag *dag = NULL;
	int rc = bind_query(&catalog, "d", q8, json_deep_copy(ast), &q, err);
	if (rc < 0)
		return rc;
	c->duckdb_us = 0;
	int64_t from = clock_mono_us();
	rc = plan_make(q, &in, &dag, err);
	*ret_ms = (double)(clock_mono_us() - from) / 1000;
	if (rc == 0 && dag->fallback[0])
		return err_set(err, -EINVAL, "not distributed: %s", dag->fallback);
	return rc;
}

static int by_value(const void *a, const void *b)
{
	const double x = *(const double *)a, y = *(const double *)b;
	return (x > y) - (x < y);
}

static int measure(struct cluster *c, size_t times, struct err *err)
{
	_cleanup_json_ json_t *parsed = NULL;
	double all[TIMES_MAX], duckdb[TIMES_MAX];
	const struct exec_config config = { .mode = EXEC_PARSER };
	int rc = exec_open(&config, &c->parser, err);
	if (rc == 0)
		rc = exec_parse(c->parser, q8, &parsed, err);
	if (rc < 0)
		return rc;
	const json_t *ast =
		json_object_get(json_array_get(json_object_get(parsed, "statements"), 0), "node");
	autofree struct coord_node *nodes = xcalloc(c->nodes, sizeof(*nodes));
	for (size_t i = 0; i < c->nodes; i++) {
		nodes[i].id = (int64_t)i + 1;
		nodes[i].role = c->bucket && i % 2 ? META_CN : META_BE;
		(void)snprintf(nodes[i].rpc, sizeof(nodes[i].rpc), "10.0.%zu.%zu:8060", i / 250,
		               i % 250);
	}
	for (size_t i = 0; rc == 0 && i < times; i++) {
		rc = one_round(c, ast, nodes, &all[i], err);
		duckdb[i] = (double)c->duckdb_us / 1000;
	}
	exec_close(c->parser);
	if (rc < 0)
		return rc;
	qsort(all, times, sizeof(*all), by_value);
	qsort(duckdb, times, sizeof(*duckdb), by_value);
	printf("{\"nodes\": %zu, \"pieces\": %zu, \"ms\": %.2f, \"duckdb_ms\": %.2f}\n", c->nodes,
	       c->pieces, all[times / 2], duckdb[times / 2]);
	return 0;
}

int main(int argc, char **argv)
{
	int64_t nodes = 0, pieces = 0, times = 0;
	struct err err = ERR_INIT;
	if (argc != 5 || str_to_i64(str_of(argv[1]), &nodes) < 0 ||
	    str_to_i64(str_of(argv[2]), &pieces) < 0 || str_to_i64(str_of(argv[4]), &times) < 0 ||
	    nodes < REPLICAS || pieces < 1 || times < 1 || times > TIMES_MAX) {
		(void)fprintf(stderr, "usage: planbench NODES PIECES local|bucket TIMES\n");
		return 2;
	}
	struct cluster c = { .nodes = (size_t)nodes,
		             .pieces = (size_t)pieces,
		             .bucket = strcmp(argv[3], "bucket") == 0 };
	if (measure(&c, (size_t)times, &err) == 0)
		return 0;
	(void)fprintf(stderr, "planbench: %s\n", err.msg);
	return 1;
}

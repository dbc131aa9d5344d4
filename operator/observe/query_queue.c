/* StarRocks' query queue: whether it is enabled and has a limit. */
#include "lib/data/json.h"
#include "operator/observe/ask.h"

/* Queue v1 holds a query back only if one of these is set. */
static const char *const limits[] = { "query_queue_concurrency_limit",
	                              "query_queue_mem_used_pct_limit",
	                              "query_queue_cpu_used_permille_limit",
	                              "enable_group_level_query_queue" };

static bool is_set(const struct mysqlc_result *r, size_t row)
{
	struct str value = str_of(mysqlc_cell(r, row, "Value"));
	double n = 0;
	return str_caseeqs(value, "true") || str_caseeqs(value, "on") ||
	       (str_to_double(value, &n) == 0 && n > 0);
}

/* Leaves *on alone if the FE's version has no queue. */
static int read_variables(struct ask *a, struct mysqlc *sql, int *on, bool *limited,
                          struct err *err)
{
	_cleanup_mysqlc_result_ struct mysqlc_result r = { 0 };
	int rc = mysqlc_query(sql, "SHOW GLOBAL VARIABLES LIKE '%query_queue%'", a->by, &r, err);
	for (size_t i = 0; rc == 0 && i < r.n_rows; i++) {
		struct str name = str_of(mysqlc_cell(&r, i, "Variable_name"));
		if (str_eqs(name, "enable_query_queue_select"))
			*on = is_set(&r, i);
		for (size_t j = 0; j < ARRAY_LEN(limits); j++)
			*limited = *limited || (str_eqs(name, limits[j]) && is_set(&r, i));
	}
	return rc == MYSQLC_REFUSED ? 0 : rc;
}

/* Queue v2, the default from StarRocks 4.1 on, derives its limit from the nodes. */
static int note_unlimited(struct ask *a, struct mysqlc *sql, struct err *err)
{
	_cleanup_mysqlc_result_ struct mysqlc_result r = { 0 };
	int rc = mysqlc_query(sql, "ADMIN SHOW FRONTEND CONFIG LIKE 'enable_query_queue_v2'", a->by,
	                      &r, err);
	if (rc >= 0 && !is_set(&r, 0))
		json_object_set_new(a->answer, "queue_unlimited", json_true());
	return rc == MYSQLC_REFUSED ? 0 : rc;
}

int observe_query_queue(struct ask *a, struct mysqlc *sql, struct err *err)
{
	bool limited = false;
	int on = -1, rc = read_variables(a, sql, &on, &limited, err);
	if (on >= 0)
		json_object_set_new(a->answer, "queue", json_boolean(on));
	return rc == 0 && on > 0 && !limited ? note_unlimited(a, sql, err) : rc;
}

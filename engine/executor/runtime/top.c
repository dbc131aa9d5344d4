/* The first rows of a large input, by some order: their key alone is read first, and says how far the other columns need to
 * be looked at. DuckDB does so for one table, not for an input of many files. */
#include <pthread.h>
#include <regex.h>
#include <string.h>

#include "engine/executor/runtime/input.h"
#include "lib/base/str.h"

enum { SQL_MAX = 16 * 1024 }; /* a regular expression over more would take longer than it saves */
#define SMALL_BYTES ((uint64_t)8 * 1024 * 1024)

/* Of a fragment as engine/planner/rel writes it; any other runs as it is. */
enum {
	ALL,
	LIST,
	LIST_MORE,
	FROM,
	HAS_WHERE,
	WHERE,
	ORDER,
	KEY,
	DIRECTION,
	NULLS,
	M1,
	M2,
	M3,
	LIMIT,
	GROUPS
};
#define KEY_PATTERN "(c[0-9]+) (ASC|DESC) NULLS (FIRST|LAST)"
static const char pattern[] =
	"^SELECT (c[0-9]+ AS o[0-9]+(, c[0-9]+ AS o[0-9]+)+) FROM ([a-z0-9]+ AS t[0-9]+\\([c0-9, "
	"]+\\))"
	"( WHERE (.*))? ORDER BY (" KEY_PATTERN "(, c[0-9]+ (ASC|DESC) NULLS (FIRST|LAST))*)"
	" LIMIT ([0-9]{1,4})$";

static regex_t form;
static pthread_once_t form_once = PTHREAD_ONCE_INIT;

static void form_init(void)
{
	if (regcomp(&form, pattern, REG_EXTENDED) != 0)
		abort();
}

static struct str group(const char *sql, const regmatch_t *m)
{
	return m->rm_so < 0 ? (struct str){ "", 0 }
	                    : (struct str){ sql + m->rm_so, (size_t)(m->rm_eo - m->rm_so) };
}

/* What a second reading may answer otherwise, or what reads other inputs. */
static bool repeatable(struct str where)
{
	static const char *const not[] = { "random", "uuid", "SELECT" };
	for (size_t i = 0; i < ARRAY_LEN(not); i++)
		if (memmem(where.p, where.len, not[i], strlen(not[i])))
			return false;
	return true;
}

/* The key of the last row that is wanted, as text; NULL when NULLs are among them, or fewer than wanted. */
static int last_key(struct duck_task *t, const struct str *g, char **ret, struct err *err)
{
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	bool down = str_eqs(g[DIRECTION], "DESC");
	(void)buf_addf(&sql,
	               "SELECT CASE WHEN count(k) = %.*s AND regexp_matches(typeof(any_value(k)), "
	               "'^(TINYINT|SMALLINT|INTEGER|BIGINT|HUGEINT|DECIMAL.*|DOUBLE|DATE|TIMESTAMP|"
	               "VARCHAR)$') THEN CAST(%s(k) AS VARCHAR) END FROM (SELECT %.*s AS k FROM ",
	               STR_ARG(g[LIMIT]), down ? "min" : "max", STR_ARG(g[KEY]));
	(void)buf_addf(&sql, "%.*s%.*s ORDER BY %.*s %.*s NULLS %.*s LIMIT %.*s) AS b",
	               STR_ARG(g[FROM]), STR_ARG(g[HAS_WHERE]), STR_ARG(g[KEY]),
	               STR_ARG(g[DIRECTION]), STR_ARG(g[NULLS]), STR_ARG(g[LIMIT]));
	autofree char *statement = duck_behind_inputs(t, buf_cstr(&sql));
	return duck_value(&t->session, statement, ret, err);
}

int duck_top(struct duck_task *t, struct err *err)
{
	regmatch_t m[GROUPS];
	struct str g[GROUPS];
	autofree char *key = NULL;
	/* One file DuckDB does well by itself, and so does the scan of segments; exchange files have no index that a filter could use. */
	if (t->attached.n == 1 || t->tokens.n || t->sources.n || t->input_bytes < SMALL_BYTES ||
	    strlen(t->fragment) > SQL_MAX)
		return 0;
	(void)pthread_once(&form_once, form_init);
	if (regexec(&form, t->fragment, GROUPS, m, 0) != 0)
		return 0;
	for (size_t i = 0; i < GROUPS; i++)
		g[i] = group(t->fragment, &m[i]);
	if (!repeatable(g[WHERE]))
		return 0;
	int rc = last_key(t, g, &key, err);
	if (rc < 0 || !key)
		return rc;
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	(void)buf_addf(&sql, "SELECT %.*s FROM %.*s WHERE %.*s %s ", STR_ARG(g[LIST]),
	               STR_ARG(g[FROM]), STR_ARG(g[KEY]),
	               str_eqs(g[DIRECTION], "DESC") ? ">=" : "<=");
	duck_literal(&sql, key);
	if (g[WHERE].len)
		(void)buf_addf(&sql, " AND (%.*s)", STR_ARG(g[WHERE]));
	(void)buf_addf(&sql, " ORDER BY %.*s LIMIT %.*s", STR_ARG(g[ORDER]), STR_ARG(g[LIMIT]));
	if (sql.overflow)
		return 0;
	free(t->fragment);
	t->fragment = buf_take(&sql);
	return 0;
}

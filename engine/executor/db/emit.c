#include "engine/executor/db/emit.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "engine/executor/types/convert.h"
#include "lib/base/fd.h"
#include "lib/base/str.h"

enum { TOKEN_LEN = 32 };
#define ROWS "__roost_rows"

/* One statement under way. */
struct run {
	struct duck_emit *to;
	pthread_mutex_t lock;
	struct err err; /* the first of any thread */
	int rc;
	bool opened, unsupported;
	_Atomic int64_t rows;
};

/* DuckDB binds a statement on the calling thread. The token keeps the SELECT itself from reaching the run; it is the same for all
 * runs, so that their text repeats (parsed.h). */
static _Thread_local struct run *current;
static char token[TOKEN_LEN + 1];

static void make_token(void)
{
	fd_random_hex(token, TOKEN_LEN / 2);
}

static void fail(struct run *r, int rc, const struct err *err)
{
	(void)pthread_mutex_lock(&r->lock);
	if (r->rc == 0) {
		r->rc = rc;
		r->err = *err;
	}
	(void)pthread_mutex_unlock(&r->lock);
}

char *duck_first_argument(duckdb_bind_info info)
{
	duckdb_client_context context = NULL;
	duckdb_scalar_function_get_client_context(info, &context);
	duckdb_expression first = duckdb_scalar_function_bind_get_argument(info, 0);
	duckdb_value value = NULL;
	duckdb_error_data error = duckdb_expression_fold(context, first, &value);
	char *text = value ? duckdb_get_varchar(value) : NULL;
	duckdb_destroy_value(&value);
	duckdb_destroy_error_data(&error);
	duckdb_destroy_expression(&first);
	duckdb_destroy_client_context(&context);
	return text;
}

static struct run *run_of(duckdb_bind_info info)
{
	char *given = duck_first_argument(info);
	struct run *r = given && strcmp(given, token) == 0 ? current : NULL;
	duckdb_free(given);
	return r;
}

/* Of two columns with one name a subquery calls the second name_1. */
static bool may_be_renamed(const char *name)
{
	const char *end = name + strlen(name);
	while (end > name && isdigit((unsigned char)end[-1]))
		end--;
	return !*name || (*end && end > name && (end[-1] == '_' || end[-1] == ':'));
}

static bool is_unsupported(duckdb_logical_type rows, struct duck_columns *columns)
{
	bool plain = duck_columns_of_struct(rows, columns);
	for (size_t i = 0; plain && i < columns->n; i++)
		plain = columns->v[i].type != XCHG_NESTED && !may_be_renamed(columns->v[i].name);
	return !plain;
}

/* A run ends after its statement; so does what points to it. */
static void *same(void *p)
{
	return p;
}

static void emit_bind(duckdb_bind_info info)
{
	struct run *r = run_of(info);
	struct err err = ERR_INIT;
	if (!r) {
		duckdb_scalar_function_bind_set_error(info, "no such reader");
		return;
	}
	duckdb_scalar_function_set_bind_data(info, r, NULL);
	duckdb_scalar_function_set_bind_data_copy(info, same);
	if (r->opened || r->to->take_vector)
		return;
	duckdb_expression rows = duckdb_scalar_function_bind_get_argument(info, 1);
	duckdb_logical_type type = duckdb_expression_return_type(rows);
	duck_columns_clear(r->to->columns);
	r->unsupported = is_unsupported(type, r->to->columns);
	duckdb_destroy_logical_type(&type);
	duckdb_destroy_expression(&rows);
	int rc = r->unsupported ? 0 : r->to->open(r->to->arg, &err);
	if (rc < 0)
		fail(r, rc, &err);
	r->opened = rc == 0 && !r->unsupported;
	if (!r->opened)
		duckdb_scalar_function_bind_set_error(info, "no reader");
}

static void state_free(void *p)
{
	duck_converter_free(p);
}

static void emit_init(duckdb_init_info info)
{
	const struct run *r = duckdb_scalar_function_init_get_bind_data(info);
	if (!r->to->take_vector)
		duckdb_scalar_function_init_set_state(info, duck_converter_new(r->to->columns),
		                                      state_free);
	else
		duckdb_scalar_function_init_set_state(info, xcalloc(1, sizeof(void *)), free);
}

static void *source_arg(const struct duck_emit *to, void **known)
{
	if (!*known)
		*known = to->for_source ? to->for_source(to->arg) : to->arg;
	return *known;
}

static void emit_rows(duckdb_function_info info, duckdb_data_chunk args, duckdb_vector out)
{
	struct run *r = duckdb_scalar_function_get_bind_data(info);
	void *state = duckdb_scalar_function_get_state(info);
	struct duck_converter *c = r->to->take_vector ? NULL : state;
	uint32_t rows = (uint32_t)duckdb_data_chunk_get_size(args);
	int64_t *ones = duckdb_vector_get_data(out);
	struct err err = ERR_INIT;
	struct xchg_block b;
	duckdb_vector structs = duckdb_data_chunk_get_vector(args, 1);
	int rc = !r->to->take_vector
	                 ? duck_convert_structs(c, structs, rows, &b, &err)
	                 : r->to->take_vector(source_arg(r->to, state), structs, rows, &err);
	if (rc == 0 && c)
		rc = r->to->take(r->to->arg, &b, &err);
	if (rc < 0) {
		fail(r, rc, &err);
		duckdb_scalar_function_set_error(info, err.msg);
		return;
	}
	atomic_fetch_add(&r->rows, rows);
	for (uint32_t i = 0; i < rows; i++)
		ones[i] = 1;
}

int duck_emit_register(duckdb_connection con, struct err *err)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	(void)pthread_once(&once, make_token);
	duckdb_scalar_function f = duckdb_create_scalar_function();
	duckdb_logical_type text = duckdb_create_logical_type(DUCKDB_TYPE_VARCHAR);
	duckdb_logical_type any = duckdb_create_logical_type(DUCKDB_TYPE_ANY);
	duckdb_logical_type number = duckdb_create_logical_type(DUCKDB_TYPE_BIGINT);
	duckdb_scalar_function_set_name(f, "roost_emit");
	duckdb_scalar_function_add_parameter(f, text);
	duckdb_scalar_function_add_parameter(f, any);
	duckdb_scalar_function_set_return_type(f, number);
	duckdb_scalar_function_set_volatile(f); /* neither left out nor run once for equal rows */
	duckdb_scalar_function_set_special_handling(f);
	duckdb_scalar_function_set_bind(f, emit_bind);
	duckdb_scalar_function_set_init(f, emit_init);
	duckdb_scalar_function_set_function(f, emit_rows);
	duckdb_state state = duckdb_register_scalar_function(con, f);
	duckdb_destroy_logical_type(&text);
	duckdb_destroy_logical_type(&any);
	duckdb_destroy_logical_type(&number);
	duckdb_destroy_scalar_function(&f);
	return state == DuckDBError ? err_set(err, -EIO, "cannot register roost_emit") : 0;
}

/* What the statement counted must be what was taken. */
static int check(struct run *r, const char *sum, struct err *err)
{
	int64_t counted = 0;
	(void)str_to_i64(str_of(sum), &counted); /* NULL for no rows */
	return counted == atomic_load(&r->rows)
	               ? 0
	               : err_set(err, -EIO, "%" PRId64 " rows were taken of %" PRId64,
	                         atomic_load(&r->rows), counted);
}

int duck_emit(struct duck_session *s, const char *select, struct duck_emit *e, struct err *err)
{
	struct run r = { .to = e, .lock = PTHREAD_MUTEX_INITIALIZER };
	autofree char *sum = NULL;
	/* DuckDB keeps the order of what a window with an empty OVER numbers, and runs what follows it on one thread. */
	autofree char *sql =
		e->in_order
			? xasprintf("SELECT sum(roost_emit('%s', r)), max(n) FROM (SELECT " ROWS
	                            " AS r, row_number() OVER () AS n FROM (%s\n) AS " ROWS ")",
	                            token, select)
			: xasprintf("SELECT sum(roost_emit('%s', " ROWS ")) FROM (%s\n) AS " ROWS,
	                            token, select);
	current = &r;
	int rc = duck_value(s, sql, &sum, err);
	current = NULL;
	s->emitted = rc == 0;
	if (rc == 0)
		return check(&r, sum, err);
	if (r.unsupported)
		return DUCK_EMIT_UNSUPPORTED;
	if (r.rc < 0 && !atomic_load(&s->cancelled))
		*err = r.err;
	return r.rc < 0 ? r.rc : rc;
}

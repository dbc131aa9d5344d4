/* Statements that return one value or few rows. The first C API would plan them twice, or wait for them without a pause. */
#include <errno.h>
#include <time.h>

#include "engine/executor/db/db.h"
#include "engine/executor/db/emit.h"
#include "engine/executor/db/parameters.h"
#include "engine/executor/db/parsed.h"
#include "engine/executor/types/convert.h"
#include "engine/executor/types/schema.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/base/str.h"

/* A step does not report whether it found work, but then it is short. */
enum { IDLE_STEP_US = 5, IDLE_STEPS = 8, PAUSE_NS = 100000 };

struct call {
	duckdb_v2_statement_iterator_handle parsed;
	duckdb_v2_sql_statement_handle statement, second;
	duckdb_v2_result_handle result;
	duckdb_v2_error_info_handle error;
	duckdb_value parameter, value;
	const struct duck_emit *to; /* takes all rows; NULL: only the first value is wanted */
	struct duck_converter *converter;
};

static void call_release(struct call *c)
{
	(void)duckdb_v2_result_destroy(&c->result);
	(void)duckdb_v2_sql_statement_destroy(&c->statement);
	(void)duckdb_v2_sql_statement_destroy(&c->second);
	(void)duckdb_v2_statement_iterator_destroy(&c->parsed);
	(void)duckdb_v2_error_info_destroy(&c->error);
	duckdb_destroy_value(&c->parameter);
	duckdb_destroy_value(&c->value);
	duck_converter_freep(&c->converter);
}

static int failed(struct duck_session *s, const struct call *c, struct err *err)
{
	duckdb_v2_str why = { "", 0 };
	(void)duckdb_v2_error_info_get_text(c->error, &why);
	autofree char *text = xstrndup(why.len ? why.ptr : "", why.len);
	return duck_fail(s, DUCKDB_ERROR_INVALID, text, err);
}

static int parse(struct duck_session *s, const char *sql, struct call *c, struct err *err)
{
	duckdb_v2_connection_handle con = (duckdb_v2_connection_handle)s->con;
	if (duckdb_v2_parse_sql(con, sql, true, &c->parsed, &c->error) ||
	    duckdb_v2_statement_iterator_next(c->parsed, &c->statement, &c->error) ||
	    duckdb_v2_statement_iterator_next(c->parsed, &c->second, &c->error))
		return failed(s, c, err);
	if (!c->statement || c->second)
		return err_set(err, -EINVAL, "sql: a task is one SELECT");
	return 0;
}

static bool execute(struct duck_session *s, struct call *c)
{
	const duckdb_value *values = &c->parameter;
	size_t n = c->parameter != NULL;
	idx_t wanted = 0;
	if (duckdb_v2_sql_statement_get_parameter_count(c->statement, &wanted, &c->error))
		return false;
	if (wanted && !c->parameter)
		values = duck_parameters_get(&n);
	return !duckdb_v2_statement_execute((duckdb_v2_connection_handle)s->con, c->statement, NULL,
	                                    (const duckdb_v2_value_handle *)values, n, &c->result,
	                                    &c->error);
}

static int start_once(struct duck_session *s, const char *sql, struct call *c, struct err *err)
{
	c->statement = duck_parsed_take(s->duck->parsed, sql);
	int rc = c->statement ? 0 : parse(s, sql, c, err);
	if (rc < 0)
		return rc;
	/* A small query must not wait for the planning of another. */
	if (!c->to || s->faults || atomic_load(&s->cancelled))
		rc = duck_session_ready(s, err);
	if (rc == 0 && !execute(s, c))
		rc = failed(s, c, err);
	duck_parsed_put(s->duck->parsed, sql, TAKE_PTR(c->statement));
	return rc;
}

static int start(struct duck_session *s, const char *sql, struct call *c, struct err *err)
{
	int rc = duck_session_connect(s, err);
	if (rc == 0)
		rc = start_once(s, sql, c, err);
	while (rc == -EIO && duck_session_replans(s)) { /* nothing has run yet */
		const struct call again = { .parameter = TAKE_PTR(c->parameter), .to = c->to };
		call_release(c);
		*c = again;
		rc = start_once(s, sql, c, err);
	}
	return rc;
}

static duckdb_value first_value(duckdb_v2_data_chunk_handle chunk)
{
	duckdb_v2_vector_handle vector = NULL;
	duckdb_v2_value_handle value = NULL;
	if (!duckdb_v2_data_chunk_get_vector(chunk, 0, &vector, NULL))
		(void)duckdb_v2_vector_get_value(vector, 0, &value, NULL);
	return (duckdb_value)value;
}

static int pass_rows(struct duck_session *s, struct call *c, duckdb_v2_data_chunk_handle chunk,
                     struct err *err)
{
	struct xchg_block block;
	for (idx_t i = 0; i < c->to->columns->n; i++) {
		duckdb_v2_vector_handle vector = NULL;
		if (duckdb_v2_data_chunk_get_vector(chunk, i, &vector, &c->error) ||
		    duckdb_v2_vector_flatten(vector, &c->error))
			return failed(s, c, err);
	}
	const int rc = duck_convert_chunk(c->converter, (duckdb_data_chunk)chunk, &block, err);
	return rc < 0 ? rc : c->to->take(c->to->arg, &block, err);
}

static int finish(struct duck_session *s, struct call *c, struct err *err)
{
	for (uint64_t idle = 0;;) {
		duckdb_v2_data_chunk_handle chunk = NULL;
		DUCKDB_V2_RESULT_STEP_STATUS status;
		int64_t began = clock_mono_us();
		if (duckdb_v2_result_step(c->result, &chunk, &status, &c->error))
			return failed(s, c, err);
		if (status == DUCKDB_V2_RESULT_STEP_STATUS_FINISHED)
			return 0;
		if (status == DUCKDB_V2_RESULT_STEP_STATUS_CANCELLED)
			return err_set(err, -ECANCELED, "cancelled");
		const int rc = chunk && c->to ? pass_rows(s, c, chunk, err) : 0;
		if (chunk && !c->to && !c->value)
			c->value = first_value(chunk);
		(void)duckdb_v2_data_chunk_destroy(&chunk);
		if (rc < 0)
			return rc;
		idle = clock_mono_us() - began < IDLE_STEP_US ? idle + 1 : 0;
		if (idle >= IDLE_STEPS)
			(void)nanosleep(&(struct timespec){ .tv_nsec = PAUSE_NS }, NULL);
	}
}

int duck_call(struct duck_session *s, const char *sql, const char *text, char **ret,
              struct err *err)
{
	_cleanup_(call_release) struct call c = { .parameter = text ? duckdb_create_varchar(text)
		                                                    : NULL };
	int rc = text && !c.parameter ? err_set(err, -EINVAL, "text is not UTF-8")
	                              : start(s, sql, &c, err);
	if (rc == 0)
		rc = finish(s, &c, err);
	if (rc < 0) {
		log_debug("failed sql=%s", sql);
		return rc;
	}
	char *value =
		c.value && !duckdb_is_null_value(c.value) ? duckdb_get_varchar(c.value) : NULL;
	*ret = value ? xstrdup(value) : NULL;
	duckdb_free(value);
	return 0;
}

static int open_rows(struct duck_session *s, struct call *c, struct err *err)
{
	duckdb_v2_schema_handle schema = NULL;
	if (duckdb_v2_result_get_schema(c->result, &schema, &c->error))
		return failed(s, c, err);
	const bool plain = duck_columns_of_schema(s->con, schema, c->to->columns);
	(void)duckdb_v2_schema_destroy(&schema);
	if (!plain)
		return DUCK_EMIT_UNSUPPORTED;
	c->converter = duck_converter_new(c->to->columns);
	return c->to->open(c->to->arg, err);
}

int duck_emit_small(struct duck_session *s, const char *select, struct duck_emit *e,
                    struct err *err)
{
	_cleanup_(call_release) struct call c = { .to = e };
	int rc = start(s, select, &c, err);
	if (rc == 0)
		rc = open_rows(s, &c, err);
	if (rc == 0)
		rc = finish(s, &c, err);
	if (rc < 0)
		log_debug("failed sql=%s", select);
	return rc;
}

int duck_value(struct duck_session *s, const char *sql, char **ret, struct err *err)
{
	return duck_call(s, sql, NULL, ret, err);
}

int duck_number(struct duck_session *s, const char *sql, int64_t *ret, struct err *err)
{
	autofree char *text = NULL;
	int rc = duck_value(s, sql, &text, err);
	if (rc == 0 && (!text || str_to_i64(str_of(text), ret) < 0))
		rc = err_set(err, -EIO, "a number was wanted of: %.100s", sql);
	return rc;
}

int duck_run(struct duck_session *s, const char *sql, struct err *err)
{
	autofree char *unused = NULL;
	return duck_value(s, sql, &unused, err);
}

/* The statement of a task. Its form (engine/common/exec/form.h) marks the parts that a scan can take over; the text is only
 * concatenated. */
#include <errno.h>
#include <stdlib.h>

#include "engine/common/exec/form.h"
#include "engine/executor/task/parse.h"
#include "engine/executor/task/task.h"
#include "engine/executor/scan/condition.h"
#include "lib/data/json.h"

enum { PARSED_MAX = 64 * 1024 }; /* a tree is a hundred times its text */

/* For text that came without a form. NULL if it is not one SELECT, or too large: DuckDB then judges it by its plan. */
static json_t *parsed_form(struct duck_task *t)
{
	autofree char *text = NULL;
	_cleanup_json_ json_t *ast = NULL;
	struct err ignored = ERR_INIT;
	if (strlen(t->sql) > PARSED_MAX ||
	    duck_call(&t->session, "SELECT CAST(json_serialize_sql($1) AS VARCHAR)", t->sql, &text,
	              &ignored) < 0 ||
	    !text)
		return NULL;
	duck_parse_mend(text);
	return data_json_parse(str_of(text), &ast, &ignored) < 0 ? NULL : exec_form(ast);
}

static int read_statement(struct duck_task *t, const json_t *request, struct err *err)
{
	const json_t *ast = data_get(request, "ast"), *form = json_object_get(request, "form");
	const char *sql = data_get_str(request, "sql"),
		   *name = data_get_str(request, "inputs.0.name");
	if (sql) {
		t->sql = xstrdup(sql);
		t->kept = json_object_get(request, "kept");
		t->form = json_is_object(form) ? json_incref((json_t *)(uintptr_t)form)
		          : t->kept            ? json_pack("{s:b, s:b}", "plain", 1, "limit", 1)
		                               : parsed_form(t);
		return 0;
	}
	if (ast && !json_is_null(ast)) {
		t->form = exec_form(ast);
		return duck_task_sql(t, ast, &t->sql, err);
	}
	if (t->inputs.n != 1 || !name)
		return err_set(err, -EINVAL, "without an ast exactly one input is wanted");
	_cleanup_buf_ struct buf all = BUF_INIT(DUCK_SQL_MAX);
	(void)buf_adds(&all, "SELECT * FROM ");
	duck_ident(&all, name);
	t->sql = buf_take(&all);
	t->form = json_pack("{s:s, s:b, s:b}", "order", "none", "plain", 1, "star", 1);
	return 0;
}

struct str duck_fragment_part(const struct duck_task *t, const json_t *span)
{
	json_int_t at = json_integer_value(json_array_get(span, 0)),
		   end = json_integer_value(json_array_get(span, 1));
	if (at < 0 || at > end || (size_t)end > t->sql_len)
		return (struct str){ t->sql, 0 };
	return (struct str){ t->sql + at, (size_t)(end - at) };
}

void duck_fragment_replace(struct duck_task *t, struct str part, const char *text)
{
	vec_push(&t->edits, (struct duck_edit){ part, xstrdup(text) });
}

static const json_t *parts_of(const struct duck_task *t, const struct duck_input *in)
{
	return json_object_get(json_object_get(t->form, "inputs"), in->name);
}

/* Conditions that the scan accepts become TRUE. */
static void move_conditions(struct duck_task *t, struct duck_input *in)
{
	_cleanup_buf_ struct buf rest = BUF_INIT(DUCK_SQL_MAX);
	const json_t *parts = parts_of(t, in);
	DATA_EACH(condition, json_object_get(parts, "where")) {
		struct str part = duck_fragment_part(t, json_object_get(condition, "at"));
		if (in->source && part.len &&
		    scan_add_condition(in->source, json_object_get(condition, "filter")))
			duck_fragment_replace(t, part, "TRUE");
		else
			(void)buf_addf(&rest, " %s %.*s", rest.len ? "AND" : "WHERE",
			               STR_ARG(part));
	}
	in->has_conditions = rest.len || rest.overflow;
	struct str from = duck_fragment_part(t, json_object_get(parts, "from"));
	if (in->source && rest.len && !rest.overflow)
		in->filtered = xasprintf("SELECT 1 FROM %.*s%s", STR_ARG(from), buf_cstr(&rest));
}

static struct str join_of(const struct duck_task *t, const struct duck_input *in)
{
	return duck_fragment_part(t, json_object_get(parts_of(t, in), "join"));
}

/* Whether the join's left side is the join of another input, which ends just before its closing parenthesis. */
static bool follows_join(const struct duck_task *t, struct str join)
{
	for (size_t i = 0; i < t->inputs.n; i++) {
		const struct str left = join_of(t, &t->inputs.v[i]);
		if (left.len && left.p + left.len + 1 == join.p)
			return true;
	}
	return false;
}

void duck_fragment_drop_join(struct duck_task *t, const struct duck_input *in)
{
	/* DuckDB rejects parentheses around a single table, so they keep a join that its optimizer removes. */
	static const char no_effect[] = " ANTI JOIN (SELECT 1 WHERE FALSE) ON TRUE";
	const struct str join = join_of(t, in);
	if (join.len && !in->has_conditions)
		duck_fragment_replace(t, join, follows_join(t, join) ? "" : no_effect);
}

static int by_position(const void *a, const void *b)
{
	const struct duck_edit *x = a, *y = b;
	return (x->part.p > y->part.p) - (x->part.p < y->part.p);
}

int duck_fragment_write(struct duck_task *t, struct err *err)
{
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	const char *copied = t->sql;
	if (t->edits.n)
		qsort(t->edits.v, t->edits.n, sizeof(*t->edits.v), by_position);
	for (size_t i = 0; i < t->edits.n; i++) {
		const struct duck_edit *e = &t->edits.v[i];
		if (e->part.p < copied) /* inside a part that was left out */
			continue;
		(void)buf_add(&sql, copied, (size_t)(e->part.p - copied));
		(void)buf_adds(&sql, e->text);
		copied = e->part.p + e->part.len;
	}
	if (buf_adds(&sql, copied) < 0 || sql.overflow)
		return err_set(err, -E2BIG, "the statement is too large");
	free(t->fragment);
	t->fragment = buf_take(&sql);
	return 0;
}

int duck_fragment(struct duck_task *t, const json_t *request, struct err *err)
{
	int rc = read_statement(t, request, err);
	if (rc < 0)
		return rc;
	t->sql_len = strlen(t->sql);
	t->is_query = t->form != NULL;
	t->is_select = data_get_bool(t->form, "plain", false);
	t->is_planned = json_object_get(t->form, "inputs") != NULL;
	t->is_direct = t->form && !data_get_bool(t->form, "star", false);
	t->names_tables = t->is_direct && (t->is_planned || t->is_select);
	t->order = data_is(t->form, "order", "none")     ? DUCK_UNSORTED
	           : data_is(t->form, "order", "sorted") ? DUCK_SORTED
	                                                 : DUCK_PERHAPS_SORTED;
	for (size_t i = 0; t->is_planned && i < t->inputs.n; i++)
		move_conditions(t, &t->inputs.v[i]);
	return duck_fragment_write(t, err);
}

char *duck_fragment_limited(const struct duck_task *t, const char *sql, int rows)
{
	if (!rows)
		return xstrdup(sql);
	return data_get_bool(t->form, "limit", false)
	               ? xasprintf("SELECT * FROM (%s\n) LIMIT %d", sql, rows)
	               : xasprintf("%s\nLIMIT %d", sql, rows);
}

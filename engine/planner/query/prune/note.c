#include "engine/planner/query/prune/note.h"

#include "engine/common/exec/print.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/call.h"
#include "engine/planner/query/prune/scan.h"
#include "lib/data/json.h"
#include "lib/data/shared_copy.h"

enum { CONDITIONS_SHOWN = 3, CONDITION_BYTES = 200 };

bool plan_reads_column(const struct plan_scan *s, json_t *e, plan_column_test test, void *arg)
{
	_cleanup_json_ json_t *columns = plan_columns_in(e, s->name);
	DATA_EACH(column, columns)
		if (test(arg, json_string_value(column)))
			return true;
	return false;
}

/* Returns a tree that prints as the user would write e, or NULL if e already does.
 * NOLINTNEXTLINE(misc-no-recursion): AST_DEPTH_MAX */
static json_t *shown(const void *arg, json_t *e)
{
	const char *relation = NULL, *column = NULL;
	if (ast_column(e, &relation, &column))
		return ast_new_parameter(column);
	if (json_object_get(e, "select_list") || json_object_get(e, "setop_type"))
		return ast_new_select(json_pack("[o]", ast_new_parameter("...")), NULL, NULL);
	if (ast_is(e, "CONSTANT") || ast_is(e, "TYPE") || (!json_is_object(e) && !json_is_array(e)))
		return NULL;
	if (!ast_is(e, "CALL"))
		return data_copy_changed(e, shown, arg);
	json_t *arguments = json_array();
	for (size_t i = 0; i < ast_arg_count(e); i++) {
		json_t *argument = shown(arg, ast_argument(e, i));
		json_array_append_new(arguments, argument ? argument : ast_arg(e, i));
	}
	return ast_new_function(ast_call_name(e), arguments);
}

static void add_condition(json_t *e, struct buf *out)
{
	json_t *copy = shown(NULL, e);
	_cleanup_json_ json_t *statement = ast_new_statement(
		ast_new_select(json_pack("[o]", copy ? copy : json_incref(e)), NULL, NULL));
	autofree char *sql = exec_print(statement, NULL);
	const char *text = sql ? sql + strlen("SELECT ") : "a condition";
	bool quoted = false;
	size_t at = 0;
	/* A cut must not fall inside a character. */
	for (; text[at] && (at < CONDITION_BYTES || ((unsigned char)text[at] & 0xc0) == 0x80);
	     at++) {
		quoted ^= text[at] == '\'';
		if (quoted || text[at] != '"')
			(void)buf_addc(out, text[at]);
	}
	(void)buf_adds(out, text[at] ? "..." : "");
}

static bool has_pruned(const struct plan_pruner *p, const struct plan_scan *s,
                       const struct plan_condition *c)
{
	for (size_t i = 0; i < p->linked.n; i++)
		if (p->linked.v[i] == c)
			return true;
	return plan_condition_is_of(c, s->name);
}

void plan_note_unused(struct plan_pruner *p, struct plan_scan *s, const json_t *undecided,
                      plan_column_test is_partition_column, void *arg)
{
	const struct plan_readings *readings = plan_readings_of(p, s);
	_cleanup_json_ json_t *unused = json_copy((json_t *)undecided), *listed = json_array();
	for (size_t i = 0; readings && i < readings->all.n; i++) {
		const struct plan_reading *r = &readings->all.v[i];
		for (size_t k = 0; k < r->conditions.n; k++)
			if (!has_pruned(p, s, r->conditions.v[k]))
				json_array_append(unused, r->conditions.v[k]->e);
	}
	struct buf text = BUF_INIT((size_t)2 * CONDITIONS_SHOWN * CONDITION_BYTES);
	DATA_EACH(e, unused) {
		if (json_array_size(listed) == CONDITIONS_SHOWN || plan_find_equal(listed, e) ||
		    !plan_reads_column(s, e, is_partition_column, arg))
			continue;
		(void)buf_adds(&text, text.len ? "; and by " : "not pruned by ");
		add_condition(e, &text);
		json_array_append(listed, e);
	}
	free(s->note);
	s->note = text.len ? buf_take(&text) : NULL;
}

static size_t count_files(const struct plan_scan *s)
{
	const struct plan_table *t = s->table;
	autofree bool *buckets = plan_wanted_buckets(s);
	size_t n = 0;
	for (size_t k = 0; k < t->n_tablets; k++)
		for (size_t i = 0; !t->tablets[k].skipped && i < t->tablets[k].rowsets.n; i++)
			n += !plan_is_pruned(s, t->tablets[k].rowsets.v[i].partition);
	for (size_t i = 0; i < t->n_objects; i++) {
		const struct plan_object *o = &t->objects[i];
		n += !plan_is_pruned(s, o->partition) &&
		     (!buckets || !o->bucket || buckets[o->bucket - 1]);
	}
	return n;
}

void plan_note_files(struct plan_scan *s)
{
	if (!s->table->partitions && !s->empty)
		return;
	autofree char *unused = s->note;
	const size_t n = count_files(s);
	s->note = xasprintf("%zu file%s kept%s%s", n, n == 1 ? "" : "s", unused ? "; " : "",
	                    unused ? unused : "");
}

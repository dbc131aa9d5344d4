/* t UNPIVOT (v FOR n IN (a, b)) becomes a query that reads t once:
 *
 *     SELECT s.* EXCLUDE (a, b), CASE i WHEN 0 THEN 'a' WHEN 1 THEN 'b' END AS n, CASE i WHEN 0 THEN s.a WHEN 1 THEN s.b END AS v
 *     FROM (SELECT * FROM t) s, (VALUES (0), (1)) e (i) WHERE CASE i WHEN 0 THEN s.a WHEN 1 THEN s.b END IS NOT NULL */
#include "engine/parser/query/parse_priv.h"

#define SOURCE "unpivot"
#define ENTRY "unpivot_entry"

enum { ARM_NODES = 8, ADDED_LEVELS = 4 };

/* UNPIVOT is not reserved, so it may also be an alias with a column list. */
bool qp_at_unpivot(const struct qp *p)
{
	return qp_at(p, "UNPIVOT") &&
	       (qp_is(qp_peek(p, 1), "INCLUDE EXCLUDE") ||
	        (qp_is(qp_peek(p, 1), "(") &&
	         (qp_is(qp_peek(p, 2), "(") || qp_is(qp_peek(p, 3), "FOR"))));
}

static json_t *names(struct qp *p)
{
	return qp_at(p, "(") ? qp_names(p) : json_pack("[o]", qp_name(p));
}

static json_t *empty_case(const json_t *alias)
{
	return ast_alias(ast_new_case_of(json_array(), ast_new_null()), json_string_value(alias));
}

static void add_arm(struct qp *p, json_t *e, json_t *value)
{
	json_t *arms = json_object_get(e, "case_checks");
	json_t *when = ast_new_compare("COMPARE_EQUAL", ast_new_column(ENTRY, "i"),
	                               ast_new_int((int64_t)json_array_size(arms)));
	qp_count(p, ARM_NODES);
	json_array_append_new(arms, ast_new_branch(when, value));
}

static json_t *label(struct qp *p, const json_t *columns)
{
	if (qp_accept(p, "AS") || !qp_at(p, ", )")) {
		if (p->t->kind == SQL_TOK_NUMBER)
			return qp_literal(p);
		_cleanup_json_ json_t *name = qp_name(p);
		return ast_new_string(json_string_value(name));
	}
	_cleanup_buf_ struct buf text = BUF_INIT(SQL_TEXT_MAX);
	DATA_EACH(name, columns)
		(void)buf_addf(&text, "%s%s", name_at ? "_" : "", json_string_value(name));
	return ast_new_string(buf_cstr(&text));
}

/* Adds an arm for each entry to `labels` and to each of `values`. Returns the table of the entries' numbers. */
static json_t *entries(struct qp *p, json_t *labels, json_t *values, json_t *used)
{
	json_t *rows = json_array();
	qp_expect(p, "IN (");
	do {
		_cleanup_json_ json_t *columns = names(p);
		if (json_array_size(columns) != json_array_size(values))
			(void)qp_fail(
				p,
				"each entry of UNPIVOT needs one column for each name before FOR");
		DATA_EACH(name, columns) {
			add_arm(p, json_array_get(values, name_at),
			        ast_new_column(SOURCE, json_string_value(name)));
			json_object_set_new(used, json_string_value(name), json_true());
		}
		add_arm(p, labels, label(p, columns));
		json_array_append_new(
			rows, json_pack("[o]", ast_new_int((int64_t)json_array_size(rows))));
	} while (qp_comma(p));
	qp_expect(p, ")");
	json_t *table = ast_new_subquery(ast_new_values(rows), ENTRY);
	json_object_set_new(table, "column_name_alias", json_pack("[s]", "i"));
	return table;
}

static json_t *any_present(const json_t *values)
{
	json_t *tests = json_array();
	DATA_EACH(e, values)
		json_array_append_new(
			tests, qp_operator("OPERATOR_IS_NOT_NULL",
		                           json_pack("[o]", ast_alias(json_deep_copy(e), ""))));
	return qp_conjunction("CONJUNCTION_OR", tests);
}

json_t *qp_unpivot(struct qp *p, json_t *source)
{
	qp_expect(p, "UNPIVOT");
	const bool keeps_nulls = !qp_accept(p, "EXCLUDE NULLS") && qp_accept(p, "INCLUDE NULLS");
	qp_expect(p, "(");
	_cleanup_json_ json_t *values = names(p), *used = json_object();
	DATA_EACH(name, values)
		json_array_set_new(values, name_at, empty_case(name));
	qp_expect(p, "FOR");
	_cleanup_json_ json_t *key = qp_name(p);
	json_t *labels = empty_case(key), *others = ast_new_star();
	json_t *numbers = entries(p, labels, values, used);
	qp_expect(p, ")");
	qp_grow(p, ADDED_LEVELS);

	json_object_set_new(others, "relation_name", json_string(SOURCE));
	json_object_set_new(others, "exclude_list", data_keys(used));
	json_t *items = json_pack("[o,o]", others, labels);
	json_array_extend(items, values);
	json_t *rows = ast_new_select(json_pack("[o]", ast_new_star()), source, NULL);
	json_t *from = ast_new_join(ast_new_subquery(rows, SOURCE), numbers, NULL);
	return ast_new_subquery(
		ast_new_select(items, from, keeps_nulls ? NULL : any_present(values)), "");
}

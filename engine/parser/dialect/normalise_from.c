/* FROM: joins as MySQL lets people write them. */
#include <errno.h>
#include <string.h>

#include "engine/parser/dialect/normalise_priv.h"
#include "engine/catalog/state/external.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

/* MySQL's joins: ON may be absent after JOIN and INNER JOIN, and may be there after CROSS JOIN. */
void sql_norm_join(struct sql_norm *n, struct sql_frame *f)
{
	const struct sql_token *b = &n->back[0];
	struct sql_join j = { .at = n->out->len, .kind = SQL_JOIN_PLAIN };
	if (sql_norm_word(b, "NATURAL") || sql_norm_word(&n->back[1], "NATURAL"))
		return;
	if (sql_norm_word(b, "INNER") || sql_norm_word(b, "CROSS")) {
		j.kind = sql_norm_word(b, "INNER") ? SQL_JOIN_INNER : SQL_JOIN_CROSS;
		j.at = n->back_at + (n->out->p[n->back_at] == ' ');
	} else if (sql_norm_word(b, "LEFT") || sql_norm_word(b, "RIGHT") ||
	           sql_norm_word(b, "FULL") || sql_norm_word(b, "OUTER") ||
	           sql_norm_word(b, "SEMI") || sql_norm_word(b, "ANTI")) {
		j.kind = SQL_JOIN_OUTER;
	}
	if (f->n_joins < SQL_NORM_JOINS)
		f->joins[f->n_joins++] = j;
}

static bool has_outer(const struct sql_frame *f)
{
	for (size_t i = 0; i < f->n_joins; i++) {
		if (f->joins[i].kind == SQL_JOIN_OUTER)
			return true;
	}
	return false;
}

/* ON and USING are the last join's that has none; an outer join must have one, a CROSS JOIN behind it need not. */
void sql_norm_condition(struct sql_norm *n, struct sql_frame *f)
{
	if (f->n_joins == 0)
		return;
	struct sql_join j = f->joins[--f->n_joins];
	while (j.kind == SQL_JOIN_CROSS && has_outer(f))
		j = f->joins[--f->n_joins];
	if (j.kind == SQL_JOIN_CROSS)
		memcpy(n->out->p + j.at, "INNER", 5);
}

/* The FROM clause, or a part of it, ends: joins that got no ON are cross joins. */
int sql_norm_end_joins(struct sql_norm *n, struct sql_frame *f)
{
	while (f->n_joins > 0) {
		const struct sql_join *j = &f->joins[--f->n_joins];
		if (j->kind == SQL_JOIN_INNER)
			memcpy(n->out->p + j->at, "CROSS", 5);
		else if (j->kind == SQL_JOIN_PLAIN && sql_norm_insert(n, j->at, "CROSS ", 6) < 0)
			return -E2BIG;
	}
	return 0;
}

int sql_norm_follow_from(struct sql_norm *n, const struct sql_token *t)
{
	static const char *const ends[] = { "WHERE",  "GROUP",   "HAVING",    "ORDER",
		                            "LIMIT",  "UNION",   "EXCEPT",    "MINUS",
		                            "WINDOW", "QUALIFY", "INTERSECT", "SELECT" };
	struct sql_frame *f = &n->frames.v[n->frames.n - 1];
	bool over = sql_norm_op(t, ")");
	for (size_t i = 0; i < ARRAY_LEN(ends) && !over; i++)
		over = sql_norm_word(t, ends[i]);
	if (sql_norm_word(t, "FROM") && !sql_norm_word(&n->back[0], "DISTINCT"))
		f->from = true;
	if (f->tables && f->comma && (sql_norm_word(t, "RIGHT") || sql_norm_word(t, "FULL")))
		return sql_norm_refuse(
			n, t, "an outer join of the right side beside a comma in parentheses");
	if (over || sql_norm_op(t, ",") || sql_norm_op(t, ";")) {
		int rc = sql_norm_end_joins(n, f);
		if (rc < 0)
			return rc;
	}
	f->from = f->from && !over;
	return 0;
}

bool sql_norm_begins_tables(const struct sql_norm *n, const struct sql_frame *f)
{
	const struct sql_token *b = &n->back[0];
	bool place = sql_norm_word(b, "FROM") || sql_norm_op(b, ",") || sql_norm_word(b, "JOIN") ||
	             (f->tables && sql_norm_op(b, "("));
	return f->from && place && !sql_norm_word(&n->next, "SELECT") &&
	       !sql_norm_word(&n->next, "WITH") && !sql_norm_word(&n->next, "VALUES");
}

/* "name" = "value" */
static int read_option(struct sql_norm *n, json_t *options)
{
	struct sql_token name, equal, value;
	int rc = sql_norm_advance(n, &name);
	if (rc == 0)
		rc = sql_norm_advance(n, &equal);
	if (rc == 0)
		rc = sql_norm_advance(n, &value);
	if (rc < 0)
		return rc;
	if (name.kind != SQL_TOK_STRING || !sql_norm_op(&equal, "=") ||
	    value.kind != SQL_TOK_STRING)
		return sql_norm_refuse(n, &name,
		                       "an option of FILES() that is not \"name\" = \"value\"");
	autofree char *key = sql_token_value(&name), *text = sql_token_value(&value);
	return json_object_set_new(options, key, json_string(text)) < 0
	               ? sql_norm_refuse(n, &value, "a text that is not UTF-8")
	               : 0;
}

int sql_norm_files(struct sql_norm *n)
{
	_cleanup_json_ json_t *options = json_object();
	struct sql_token t;
	int rc = sql_norm_advance(n, &t);
	do {
		if (rc == 0)
			rc = read_option(n, options);
		if (rc == 0)
			rc = sql_norm_advance(n, &t);
	} while (rc == 0 && sql_norm_op(&t, ","));
	if (rc < 0)
		return rc;
	if (!sql_norm_op(&t, ")"))
		return sql_norm_refuse(n, &t, "FILES() without its end");
	autofree char *text = data_json_text(options);
	(void)buf_adds(n->out, "files('");
	for (const char *c = text; *c; c++) {
		(void)buf_addc(n->out, *c);
		if (*c == '\'')
			(void)buf_addc(n->out, '\'');
	}
	return buf_adds(n->out, "')");
}

static bool accept_word(struct sql_norm *n, const char *word)
{
	struct sql_token t;
	return sql_norm_word(&n->next, word) && sql_norm_advance(n, &t) == 0;
}

/* 'T' or 'V', and n is behind OF; else 0. */
static char accept_as_of(struct sql_norm *n, const struct sql_token *t)
{
	struct sql_norm ahead = *n;
	struct sql_token kind = *t;
	ahead.err = &(struct err)ERR_INIT;
	if ((sql_norm_word(t, "FOR") && sql_norm_advance(&ahead, &kind) < 0) ||
	    !accept_word(&ahead, "AS") || !accept_word(&ahead, "OF"))
		return '\0';
	ahead.err = n->err;
	*n = ahead;
	return sql_norm_word(&kind, "TIMESTAMP") || sql_norm_word(&kind, "SYSTEM_TIME") ? 'T' : 'V';
}

int sql_norm_as_of(struct sql_norm *n, const struct sql_token *t, bool *ret_done)
{
	bool begins = sql_norm_word(t, "FOR") || sql_norm_word(t, "VERSION") ||
	              sql_norm_word(t, "TIMESTAMP");
	char kind = begins && n->frames.v[n->frames.n - 1].from ? accept_as_of(n, t) : '\0';
	size_t from = n->next.at;
	struct sql_token last;
	int rc = 0, depth = 0;
	*ret_done = kind;
	if (!kind)
		return 0;
	do { /* a literal, a call, or something in parentheses */
		rc = sql_norm_advance(n, &last);
		depth += sql_norm_op(&last, "(") - sql_norm_op(&last, ")");
	} while (rc == 0 && n->next.kind != SQL_TOK_END &&
	         (depth > 0 || (last.kind == SQL_TOK_WORD &&
	                        (n->next.kind == SQL_TOK_STRING || sql_norm_op(&n->next, "(")))));
	autofree char *table = sql_token_value(&n->back[0]);
	autofree char *name = xasprintf("%s" META_IN "%c%.*s", table, kind,
	                                (int)(last.at + last.text.len - from), n->sql.p + from);
	n->out->len = n->back_at;
	(void)buf_addc(n->out, ' ');
	buf_add_quoted(n->out, name, '"');
	return rc;
}

static int put_partitions(struct sql_norm *n)
{
	_cleanup_buf_ struct buf name = BUF_INIT(SQL_TEXT_MAX);
	struct sql_token t;
	int rc = sql_norm_advance(n, &t);
	(void)sql_token_bytes(&n->back[0], &name);
	for (const char *mark = META_IN "P"; rc == 0 && (rc = sql_norm_advance(n, &t)) == 0;
	     mark = META_IN) {
		if (t.kind != SQL_TOK_WORD && t.kind != SQL_TOK_QUOTED)
			return sql_norm_refuse(n, &t, "the name of a partition is expected");
		(void)buf_adds(&name, mark);
		(void)sql_token_bytes(&t, &name);
		if ((rc = sql_norm_advance(n, &t)) < 0 || sql_norm_op(&t, ")"))
			break;
		if (!sql_norm_op(&t, ","))
			return sql_norm_refuse(n, &t, "a comma is expected");
	}
	n->out->len = n->back_at;
	(void)buf_addc(n->out, ' ');
	buf_add_quoted(n->out, buf_cstr(&name), '"');
	return rc;
}

int sql_norm_from_word(struct sql_norm *n, const struct sql_token *t, bool *ret_done)
{
	struct sql_frame *f = &n->frames.v[n->frames.n - 1];
	const struct sql_token *before = &n->back[1];
	bool behind_table =
		(n->back[0].kind == SQL_TOK_WORD || n->back[0].kind == SQL_TOK_QUOTED) &&
		(sql_norm_word(before, "FROM") || sql_norm_word(before, "JOIN") ||
	         sql_norm_op(before, ".") || sql_norm_op(before, ",") || sql_norm_op(before, "("));
	*ret_done = f->from;
	if (!f->from)
		return 0;
	if (behind_table && (sql_norm_word(t, "PARTITION") || sql_norm_word(t, "PARTITIONS")) &&
	    sql_norm_op(&n->next, "("))
		return put_partitions(n);
	if (sql_norm_word(&n->back[0], "RIGHT") &&
	    (sql_norm_word(t, "SEMI") || sql_norm_word(t, "ANTI"))) {
		f->semi = sql_norm_word(t, "SEMI") ? "SEMI" : "ANTI";
		return 0;
	}
	if (f->semi && (sql_norm_word(t, "USING") ||
	                (sql_norm_word(t, "JOIN") && !sql_norm_word(&n->back[0], f->semi))))
		return sql_norm_refuse(n, t, "ON is expected behind the table of this join");
	*ret_done = f->semi && sql_norm_word(t, "ON");
	if (!*ret_done)
		return sql_norm_as_of(n, t, ret_done);
	sql_norm_condition(n, f);
	return buf_addf(n->out, "ON '" META_IN "%s' AND ", TAKE_PTR(f->semi));
}

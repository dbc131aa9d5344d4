#include "engine/sql/dml/omitted.h"

#include <strings.h>

#include "engine/catalog/meta/txn.h"
#include "engine/parser/dialect/syntax.h"
#include "engine/sql/dml/defaults.h"
#include "engine/common/types/defaults.h"
#include "engine/sql/query/load_update.h"
#include "lib/data/json.h"

/* As many rows as the query gives at most: a list of values tells, others may have any number. */
static int64_t most_rows(struct str query)
{
	struct str text = str_trim(query);
	int64_t n = 0;
	if (text.len < 6 || strncasecmp(text.p, "VALUES", 6) != 0)
		return META_IDS_MAX;
	for (size_t i = 0; i < text.len; i++)
		n += text.p[i] == '(';
	return n < META_IDS_MAX ? n : META_IDS_MAX;
}

void sql_omitted_clear(struct sql_omitted *o)
{
	for (size_t i = 0; i < o->names.n; i++)
		free(o->names.v[i]);
	vec_free(&o->names);
	buf_free(&o->query);
}

/* in->n: the statement omits the column. */
static size_t position(const struct sql_insert *in, const struct meta_column *c)
{
	size_t i = 0;
	while (i < in->n && strcasecmp(in->columns[i], c->name) != 0)
		i++;
	return i;
}

static bool is_omitted(const struct sql_insert *in, const struct meta_column *c)
{
	return !c->generated && position(in, c) == in->n;
}

static bool is_computed(const struct meta_column *c)
{
	return meta_column_is_auto(c) || types_default_is_uuid(c->default_text) ||
	       str_eqs(str_of(c->default_text), "CURRENT_TIMESTAMP");
}

/* A computed key is taken for a new one. */
static bool is_partial(const struct meta_table *t, const struct sql_insert *in)
{
	bool omits = false;
	if (in->kind != META_TXN_APPEND || strcmp(t->keys_type, "PRIMARY") != 0)
		return false;
	for (const struct meta_column *c = t->columns; c < t->columns + t->n_columns; c++) {
		if (is_omitted(in, c) && c->key && (!c->default_text || is_computed(c)))
			return false;
		omits |= is_omitted(in, c);
	}
	return omits;
}

/* The query is put in parentheses, which it must not close. */
static int check_balanced(struct str query, struct err *err)
{
	struct sql_parser p;
	sql_parser_init(&p, query, err);
	(void)sql_expect_expression(&p, NULL, &query);
	return sql_expect_end(&p);
}

static void add_stored(struct buf *b, const char *before, const struct meta_column *c)
{
	(void)buf_addf(b, "%sroost_stored.", before);
	buf_add_quoted(b, c->name, '`');
}

static void add_zero(struct buf *b, const struct meta_column *c)
{
	autofree char *declared = sql_cast_type(c->type, c->declared);
	(void)buf_addf(b, "CAST(%s AS %s)", sql_zero_value(c->type, c->declared, false), declared);
}

static void add_value(struct buf *b, const struct sql_insert *in, const struct meta_table *t,
                      const struct meta_column *c, int64_t first_id)
{
	if (!c->default_text && c->nullable) {
		add_stored(b, "", c);
		return;
	}
	if (in->partial) {
		add_stored(b, "CASE WHEN ", t->columns);
		add_stored(b, " IS NOT NULL THEN ", c);
		(void)buf_adds(b, " ELSE ");
	}
	if (meta_column_is_auto(c))
		(void)buf_addf(b, "ROW_NUMBER() OVER () + %lld", (long long)first_id - 1);
	else if (!c->default_text)
		add_zero(b, c);
	else
		(void)sql_default_add(c, b, NULL);
	(void)buf_adds(b, in->partial ? " END" : "");
}

/* The rows stay in their order, because the last one of a key wins. */
static void add_join(struct buf *b, const struct sql_insert *in, const struct meta_table *t)
{
	(void)buf_adds(b, " FROM (SELECT *, ROW_NUMBER() OVER () AS roost_order FROM (");
	(void)buf_add(b, in->query.p, in->query.len);
	(void)buf_adds(b, "\n) AS " SQL_INSERT_SOURCE);
	for (size_t i = 0; i < in->n; i++)
		(void)buf_addf(b, "%cc%zu", i ? ',' : '(', i);
	(void)buf_adds(b, ")) AS " SQL_INSERT_SOURCE " LEFT JOIN default_catalog.");
	buf_add_quoted(b, in->db, '`');
	(void)buf_addc(b, '.');
	buf_add_quoted(b, in->table, '`');
	(void)buf_adds(b, " AS roost_stored ON TRUE");
	for (const struct meta_column *c = t->columns; c < t->columns + t->n_columns; c++) {
		if (!c->key)
			continue;
		add_stored(b, " AND ", c);
		(void)buf_adds(b, " = ");
		if (is_omitted(in, c))
			(void)sql_default_add(c, b, NULL);
		else
			(void)buf_addf(b, "CAST(" SQL_INSERT_SOURCE ".c%zu AS %s)", position(in, c),
			               c->declared);
	}
	(void)buf_adds(b, " ORDER BY " SQL_INSERT_SOURCE ".roost_order");
}

static void write_query(const struct meta_table *t, struct sql_insert *in, int64_t first_id,
                        struct sql_omitted *o)
{
	struct buf *b = &o->query;
	o->table = t->id;
	o->schema = t->schema;
	in->partial = is_partial(t, in);
	in->kind = in->partial ? META_TXN_CHANGE : in->kind;
	(void)buf_addf(b, "SELECT " SQL_INSERT_SOURCE ".*%s",
	               in->partial ? " EXCLUDE (roost_order)" : "");
	for (const struct meta_column *c = t->columns; c < t->columns + t->n_columns; c++) {
		if (!is_omitted(in, c) || !(in->partial || is_computed(c)))
			continue;
		(void)buf_adds(b, ", ");
		add_value(b, in, t, c, first_id);
		vec_push(&o->names, xstrdup(c->name));
		in->columns = (const char *const *)o->names.v;
	}
	if (o->names.n == in->n)
		return;
	if (in->partial) {
		add_join(b, in, t);
	} else {
		(void)buf_adds(b, " FROM (");
		(void)buf_add(b, in->query.p, in->query.len);
		(void)buf_adds(b, "\n) AS " SQL_INSERT_SOURCE);
	}
	in->n = o->names.n;
	in->query = buf_str(b);
}

static int list_columns(const struct sql_query_context *cx, struct sql_insert *in,
                        struct sql_omitted *o, struct err *err)
{
	_cleanup_json_ json_t *columns = NULL;
	if (in->by_name && sql_query_describe(cx, in->query, NULL, NULL, &columns, NULL, err) < 0)
		return err->code;
	DATA_EACH(c, columns)
		vec_push(&o->names, xstrdup(data_text(c, "name")));
	for (size_t i = 0; !in->by_name && i < in->n; i++)
		vec_push(&o->names, xstrdup(in->columns[i]));
	in->columns = (const char *const *)o->names.v;
	in->n = o->names.n;
	in->by_name = false;
	return 0;
}

int sql_omitted_add(const struct sql_query_context *cx, struct sql_insert *in,
                    struct sql_omitted *o, struct err *err)
{
	struct meta *m = cx->server->meta;
	o->query = (struct buf)BUF_INIT(SQL_TEXT_MAX);
	int rc = list_columns(cx, in, o, err);
	if (rc < 0 || !in->n)
		return rc;
	meta_rdlock(m);
	const struct meta_table *t = meta_table(m, in->db, in->table);
	int64_t table = t && !t->view ? t->id : 0, first_id = 0;
	in->auto_increment = table && meta_auto_column(t) && is_omitted(in, meta_auto_column(t));
	meta_rdunlock(m);
	if (in->auto_increment && meta_take_ids(m, table, most_rows(in->query), &first_id, err) < 0)
		return err->code;
	if (in->auto_increment)
		in->first_id = first_id;
	meta_rdlock(m);
	t = meta_table_by_id(m, table);
	const struct str query = in->query;
	if (t)
		write_query(t, in, first_id, o);
	meta_rdunlock(m);
	if (in->query.p != query.p && check_balanced(query, err) < 0)
		return err->code;
	return o->query.overflow ? err_set(err, SQL_ERR(1064), "The statement is too long") : 0;
}

#include "engine/sql/dml/auto_ids.h"

#include <strings.h>

#include "engine/catalog/meta/txn.h"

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

static int64_t find_column(struct meta *m, const struct sql_insert *in, char **ret)
{
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(m);
	const struct meta_table *t = meta_table(m, in->db, in->table);
	const struct meta_column *c = t && !t->view ? meta_auto_column(t) : NULL;
	for (size_t i = 0; c && i < in->n; i++) {
		if (strcasecmp(in->columns[i], c->name) == 0)
			return 0;
	}
	*ret = c ? xstrdup(c->name) : NULL;
	return c ? t->id : 0;
}

int sql_insert_ids(struct sql_server *server, struct sql_insert *in, struct buf *text,
                   const char **names, char **ret_column, struct err *err)
{
	int64_t first = 0, table = in->n ? find_column(server->meta, in, ret_column) : 0;
	int rc = table ? meta_take_ids(server->meta, table, most_rows(in->query), &first, err) : 0;
	if (rc < 0 || !table)
		return rc;
	(void)buf_addf(text, "SELECT roost_rows.*, ROW_NUMBER() OVER () + %lld FROM (",
	               (long long)first - 1);
	(void)buf_add(text, in->query.p, in->query.len);
	(void)buf_adds(text, "\n) AS roost_rows");
	for (size_t i = 0; i < in->n; i++)
		names[i] = in->columns[i];
	names[in->n++] = *ret_column;
	in->columns = names;
	in->query = (struct str){ buf_cstr(text), text->len };
	return text->overflow ? err_set(err, SQL_ERR(1064), "The statement is too long") : 0;
}

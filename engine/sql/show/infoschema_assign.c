/* @v := x in a SELECT over information_schema: MariaDB's ODBC driver gives names to values so, and uses them further right. */
#include "engine/sql/session/infoschema.h"
#include "engine/parser/dialect/syntax.h"

enum { ASSIGNED_MAX = 16 };

struct item {            /* of the select list; places in the output */
	size_t from, to; /* to 0: not over */
};

struct assigns {
	struct {
		char name[32];
		struct item item;
	} all[ASSIGNED_MAX];
	size_t n;
};

static struct item *find(struct assigns *a, const char *name)
{
	for (size_t i = 0; i < a->n; i++) {
		if (strcmp(a->all[i].name, name) == 0)
			return &a->all[i].item;
	}
	return NULL;
}

/* The item that begun at `from` ends here. */
static void end_item(struct assigns *a, size_t from, size_t to)
{
	for (size_t i = 0; i < a->n; i++) {
		if (a->all[i].item.from == from && !a->all[i].item.to)
			a->all[i].item.to = to;
	}
}

/* An assignment is dropped: its item stands for the variable in those behind it. Whether it was one. */
static bool take_assignment(struct assigns *a, struct sql_parser *p, size_t item)
{
	struct sql_parser ahead = sql_ahead(p);
	autofree char *name = sql_token_value(&p->t);
	if (!sql_at(&ahead, ":=") || strlen(name) >= sizeof(a->all[0].name) ||
	    (a->n == ASSIGNED_MAX && !find(a, name)))
		return false;
	if (!find(a, name)) {
		(void)snprintf(a->all[a->n].name, sizeof(a->all[0].name), "%s", name);
		a->all[a->n++].item = (struct item){ item, 0 };
	}
	sql_advance(p);
	return true;
}

bool sql_infoschema_assign(struct str sql, struct buf *out)
{
	struct assigns a = { .n = 0 };
	struct sql_parser p;
	size_t copied = 0, item = 0;
	bool list = false; /* inside the outermost select list */
	sql_parser_init(&p, sql, NULL);
	for (; p.rc == 0 && p.t.kind != SQL_TOK_END; sql_advance(&p)) {
		(void)buf_add(out, sql.p + copied, p.t.at - copied);
		copied = p.t.at;
		bool top = p.lx.depth == 0;
		if (list && top && (sql_at(&p, ",") || sql_at(&p, "AS") || sql_at(&p, "FROM")))
			end_item(&a, item, out->len);
		if (top && sql_at(&p, "FROM"))
			list = false;
		if (top && (sql_at(&p, "SELECT") || (list && sql_at(&p, ",")))) {
			list = true;
			(void)buf_add(out, sql.p + copied, p.lx.at - copied);
			copied = p.lx.at;
			item = out->len;
		}
		if (p.t.kind != SQL_TOK_USERVAR)
			continue;
		autofree char *name = sql_token_value(&p.t);
		const struct item *known = find(&a, name);
		if (take_assignment(&a, &p, item)) {
			copied = p.lx.at;
		} else if (known && known->to) {
			autofree char *text =
				xstrndup(out->p + known->from, known->to - known->from);
			(void)buf_addf(out, "(%s)", text);
			copied = p.lx.at;
		}
	}
	(void)buf_add(out, sql.p + copied, sql.len - copied);
	return a.n && p.rc == 0 && !out->overflow;
}

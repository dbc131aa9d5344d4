/* Removes from a fragment that planner/rel wrote what its scans can do themselves: the conditions of
 * "FROM i0 AS t1(c1, c2) WHERE … AND …", and joins that only filter. */
#include <ctype.h>

#include "engine/executor/runtime/segments.h"
#include "engine/executor/scan/condition.h"

/* Past one quoted text, word or character. */
static const char *next(const char *p)
{
	if (*p == '\'' || *p == '"') {
		p = strchrnul(p + 1, *p);
		return p + (*p != '\0');
	}
	const char *from = p;
	while (isalnum((unsigned char)*p) || *p == '_')
		p++;
	return p + (p == from);
}

static bool begins(const char *p, const char *text)
{
	return strncmp(p, text, strlen(text)) == 0;
}

/* *ret_own: it reads no columns but these. */
static struct str conjunct(const char *from, struct str aliases, bool *ret_own)
{
	static const char *const ends[] = { ")",          " AND ",   " GROUP BY ",
		                            " ORDER BY ", " LIMIT ", " OFFSET " };
	const char *p = from;
	*ret_own = true;
	for (int depth = 0; *p; p = next(p)) {
		for (size_t i = 0; !depth && i < ARRAY_LEN(ends); i++)
			if (begins(p, ends[i]))
				return (struct str){ from, (size_t)(p - from) };
		depth += (*p == '(') - (*p == ')');
		if (*p == 'c' && isdigit((unsigned char)p[1]))
			*ret_own &= scan_alias_position(aliases,
			                                (struct str){ p, (size_t)(next(p) - p) }) !=
			            SIZE_MAX;
	}
	return str_of(from);
}

/* p: at the alias of an input. Copies that and the conditions that stay, and returns their end. */
static const char *move_conditions(struct duck_input *in, const char *p, struct buf *sql)
{
	const char *open = next(p + strlen(" AS ")), *close = strchrnul(open, ')');
	if (*open != '(' || !begins(close, ") WHERE "))
		return p;
	const struct str alias = { p, (size_t)(close + 1 - p) },
			 columns = { open + 1, (size_t)(close - open - 1) };
	_cleanup_buf_ struct buf offer = BUF_INIT(DUCK_SQL_MAX);
	size_t left = 0;
	(void)buf_add(sql, alias.p, alias.len);
	p = close + 1;
	for (const char *word = " WHERE "; begins(p, word); word = " AND ") {
		bool own = false;
		struct str one = conjunct(p + strlen(word), columns, &own);
		p = one.p + one.len;
		if (scan_add_condition(in->source, columns, one))
			continue;
		(void)buf_addf(sql, " %s %.*s", left++ ? "AND" : "WHERE", STR_ARG(one));
		if (own)
			(void)buf_addf(&offer, " %s %.*s", offer.len ? "AND" : "WHERE",
			               STR_ARG(one));
	}
	if (offer.len && !offer.overflow && !in->filtered)
		in->filtered =
			xasprintf("SELECT 1 FROM %s%.*s%s", in->table, STR_ARG(alias), offer.p);
	return p;
}

void duck_segments_filters(struct duck_task *t)
{
	_cleanup_buf_ struct buf sql = BUF_INIT(strlen(t->fragment) + 1);
	const char *copied = t->fragment;
	for (const char *p = copied; *p;) {
		bool from = begins(p, "FROM i");
		const char *name = from ? p + strlen("FROM ") : p;
		p = next(name);
		for (size_t i = 0; *name == 'i' && begins(p, " AS t") && i < t->inputs.n; i++) {
			struct duck_input *in = &t->inputs.v[i];
			if (!str_eqs((struct str){ name, (size_t)(p - name) }, in->name))
				continue;
			t->is_planned = true;
			(void)buf_add(&sql, copied, (size_t)(p - copied));
			copied = p = from && in->source ? move_conditions(in, p, &sql) : p;
		}
	}
	(void)buf_adds(&sql, copied);
	free(t->fragment);
	t->fragment = buf_take(&sql);
}

void duck_segments_drop_join(struct duck_task *t, const char *kind, const struct duck_input *in)
{
	for (int filtered = 0; in->table && filtered < 2; filtered++) {
		/* The table's random token occurs in no literal. */
		autofree char *head =
			xasprintf(" %s JOIN %s%s AS t", kind, filtered ? "( FROM " : "", in->table);
		char *join = strstr(t->fragment, head);
		const char *end = join ? strchrnul(join + strlen(head), ')') : "";
		if (begins(end, filtered ? ")) ON " : ") ON "))
			memset(join, ' ', (size_t)(strchrnul(end + 2, ')') - join));
	}
}

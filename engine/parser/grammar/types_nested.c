/* Columns that hold arrays, maps and structs: StarRocks' spelling and DuckDB's. */
#include "engine/parser/grammar/create_table.h"
#include "engine/common/types/types.h"
#include "lib/base/buf.h"
#include "lib/base/mem.h"

enum { LEVELS = 14 }; /* StarRocks' own limit */

struct both { /* what is written so far */
	struct buf type, declared;
};

static void both_clear(struct both *b)
{
	buf_free(&b->type);
	buf_free(&b->declared);
}

/* The first half of >> is a token by itself here. */
static int close_type(struct sql_parser *p)
{
	if (!sql_at(p, ">>"))
		return sql_expect(p, ">");
	p->t.text = (struct str){ p->t.text.p + 1, 1 };
	p->t.at++;
	return 0;
}

static int part(struct sql_parser *p, int level, struct both *to)
{
	struct sql_type_name t;
	int rc = sql_parse_nested_type(p, level + 1, &t);
	if (rc > 0)
		rc = sql_parse_type(p, &t);
	(void)buf_adds(&to->type, rc == 0 ? t.type : "");
	(void)buf_adds(&to->declared, rc == 0 ? t.declared : "");
	return rc;
}

static int field(struct sql_parser *p, int level, struct both *to)
{
	autofree char *name = NULL;
	if (sql_expect_name(p, "the name of a field", &name) < 0)
		return p->rc;
	(void)buf_addc(&to->type, '"');
	for (const char *c = name; *c; c++)
		(void)buf_addf(&to->type, *c == '"' ? "\"%c" : "%c", *c);
	(void)buf_adds(&to->type, "\" ");
	(void)buf_addf(&to->declared, "%s ", name);
	(void)sql_accept(p, ":");
	return part(p, level, to);
}

static int inside(struct sql_parser *p, int level, const char *word, struct both *to)
{
	bool array = *word == 'A', map = *word == 'M';
	(void)buf_adds(&to->type, array ? "" : map ? "MAP(" : "STRUCT(");
	(void)buf_adds(&to->declared, array ? "array<" : map ? "map<" : "struct<");
	for (int n = 0;; n++) {
		int rc = array || map ? part(p, level, to) : field(p, level, to);
		bool more = rc == 0 && (map ? n == 0 : !array && sql_at(p, ","));
		if (rc < 0 || !more)
			break;
		(void)sql_expect(p, ",");
		(void)buf_adds(&to->type, ", ");
		(void)buf_adds(&to->declared, map ? "," : ", ");
	}
	(void)buf_adds(&to->type, array ? "[]" : ")");
	(void)buf_addc(&to->declared, '>');
	return p->rc < 0 ? p->rc : close_type(p);
}

int sql_parse_nested_type(struct sql_parser *p, int level, struct sql_type_name *ret)
{
	static const char *const words[] = { "ARRAY", "MAP", "STRUCT" };
	__attribute__((cleanup(both_clear))) struct both to = { BUF_INIT(SQL_TYPE_MAX - 1),
		                                                BUF_INIT(SQL_TYPE_MAX - 1) };
	size_t i = 0;
	while (i < ARRAY_LEN(words) && !sql_at(p, words[i]))
		i++;
	if (i == ARRAY_LEN(words))
		return 1;
	if (level >= LEVELS)
		return sql_not_built(p, "A type with more than 14 levels of nesting");
	sql_advance(p);
	int rc = sql_expect(p, "<");
	if (rc == 0)
		rc = inside(p, level, words[i], &to);
	if (rc == 0 && (to.type.overflow || to.declared.overflow))
		return sql_not_built(p, "A type definition of this length");
	*ret = (struct sql_type_name){ .can_be_key = false };
	(void)snprintf(ret->type, sizeof(ret->type), "%s", buf_cstr(&to.type));
	(void)snprintf(ret->declared, sizeof(ret->declared), "%s", buf_cstr(&to.declared));
	return rc;
}

/* == the other way =========================================================================================== */
static bool declared(const char *duck, struct buf *out)
{
	struct sql_type_name t;
	if (strcmp(duck, TYPES_JSON_LEAF) == 0)
		return buf_adds(out, "json") == 0;
	return sql_type_of(duck, &t) && buf_adds(out, t.declared) == 0;
}

bool sql_nested_type_of(const char *duck, struct sql_type_name *ret)
{
	_cleanup_buf_ struct buf shown = BUF_INIT(SQL_TYPE_MAX - 1);
	if (!types_is_nested(duck) || strlen(duck) >= SQL_TYPE_MAX ||
	    !types_show_nested(duck, declared, &shown))
		return false;
	*ret = (struct sql_type_name){ .can_be_key = false };
	(void)snprintf(ret->type, sizeof(ret->type), "%s", duck);
	(void)snprintf(ret->declared, sizeof(ret->declared), "%s", buf_cstr(&shown));
	return true;
}

#include "engine/sql/plancache/kept.h"

#include <ctype.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "engine/parser/ast/ast.h"
#include "engine/sql/plancache/route.h"
#include "engine/common/types/value.h"
#include "lib/base/map.h"

/* What stands for literal n: a number that is an INTEGER or a BIGINT as the literal is, or a text. One that is a day or a
 * moment gets another such, since it is planned as one. */
#define MARK_NUMBER "9876540"
#define MARK_BIG "000" /* follows the mark of a BIGINT */
#define MARK_TEXT "roost:mark:"
#define MARK_TIME "7654-"
enum { MARK_MAX = 64, DAYS = 28, DAY_TEXT = 10, MOMENT_TEXT = 19 };

/* '2024-01-31' and '2024-01-31 10:00:00', as they are written by every program. */
static bool is_time(const struct sql_literal *l)
{
	static const char form[] = "'dddd-dd-dd dd:dd:dd";
	size_t n = l->text.len;
	for (size_t i = 0; i + 1 < n && i < sizeof(form) - 1; i++) {
		bool digit = isdigit((unsigned char)l->text.p[i]) != 0;
		if (form[i] == 'd' ? !digit : l->text.p[i] != form[i])
			return false;
	}
	int64_t there;
	return (n == DAY_TEXT + 2 || n == MOMENT_TEXT + 2) &&
	       types_time_of((struct str){ l->text.p + 1, n - 2 }, &there);
}

static bool is_big(const struct sql_literal *l)
{
	uint64_t value = 0;
	return str_to_u64(l->text, &value) == 0 && value > INT32_MAX;
}

/* What stands for it in a key: literals of one kind are planned alike. */
static char kind_of(const struct sql_literal *l)
{
	if (l->text.p[0] != '\'')
		return is_big(l) ? '\5' : '\1';
	if (!is_time(l))
		return '\2';
	return l->text.len == DAY_TEXT + 2 ? '\3' : '\4';
}

static void mark(const struct sql_literal *l, size_t n, char out[MARK_MAX])
{
	if (l->text.p[0] != '\'')
		(void)snprintf(out, MARK_MAX, MARK_NUMBER "%02zu%s", n, is_big(l) ? MARK_BIG : "");
	else if (is_time(l))
		(void)snprintf(out, MARK_MAX, MARK_TIME "%02zu-%02zu%s", n / DAYS + 1, n % DAYS + 1,
		               l->text.len > DAY_TEXT + 2 ? " 11:22:33" : "");
	else
		(void)snprintf(out, MARK_MAX, MARK_TEXT "%02zu", n);
}

/* == shapes ================================================================================================== */
static bool is_word(char c)
{
	return isalnum((unsigned char)c) || c == '_' || c == '$' || c == '.' ||
	       (unsigned char)c >= 0x80;
}

/* The end of the token at p; NULL for one that is not looked into. */
static const char *token_end(const char *p)
{
	char quote = *p;
	if (is_word(quote)) {
		while (is_word(*p))
			p++;
		return *p == '\'' ? NULL : p; /* E'…' and its like have rules of their own */
	}
	if ((p[0] == '-' && p[1] == '-') || (p[0] == '/' && p[1] == '*'))
		return NULL;
	if (quote != '\'' && quote != '"' && quote != '`')
		return p + 1;
	for (p++; *p; p++) {
		if (*p == quote && p[1] != quote)
			return p + 1;
		p += *p == quote;
	}
	return NULL;
}

static bool is_literal(const char *from, const char *to)
{
	uint64_t value = 0;
	return *from == '\'' ||
	       (str_to_u64((struct str){ from, (size_t)(to - from) }, &value) == 0 &&
	        value <= INT64_MAX);
}

bool sql_shape_of(const char *db, unsigned modes, const char *text, struct sql_shape *ret)
{
	*ret = (struct sql_shape){ .key = BUF_INIT((size_t)2 * SQL_KEPT_TEXT) };
	bool good = strlen(text) <= SQL_KEPT_TEXT && strncasecmp(text, "SELECT", 6) == 0 &&
	            !strstr(text, MARK_NUMBER) && !strstr(text, MARK_TEXT) &&
	            !strstr(text, MARK_TIME) && !strpbrk(text, "\1\2\3\4\5\\");
	(void)buf_addf(&ret->key, "%s\n%u\n", db, modes);
	char before = '\0';
	for (const char *p = text, *to; good && *p; p = to) {
		to = token_end(p);
		good = to && ret->n < SQL_KEPT_LITERALS;
		if (!good)
			break;
		if (before && strchr("=<>", before) && is_literal(p, to) &&
		    !isspace((unsigned char)*p)) {
			struct sql_literal *l = &ret->literals[ret->n++];
			*l = (struct sql_literal){ (size_t)(p - text), { p, (size_t)(to - p) } };
			(void)buf_addc(&ret->key, kind_of(l));
		} else {
			(void)buf_add(&ret->key, p, (size_t)(to - p));
		}
		before = isspace((unsigned char)*p) ? before : to[-1];
	}
	good = good && !ret->key.overflow;
	if (!good)
		sql_shape_clear(ret);
	return good;
}

void sql_shape_clear(struct sql_shape *s)
{
	buf_free(&s->key);
	s->n = 0;
}

void sql_literal_value(const struct sql_literal *l, struct buf *out)
{
	bool text = l->text.p[0] == '\'';
	for (size_t i = text; i < l->text.len - text; i++) {
		(void)buf_addc(out, l->text.p[i]);
		i += text && l->text.p[i] == '\'';
	}
}

struct marking {
	const struct sql_shape *s;
	size_t done;
};

static void mark_side(struct marking *m, json_t *side)
{
	json_t *literal = json_object_get(side, "literal");
	const json_t *at = json_object_get(side, "query_location");
	for (size_t i = 0; ast_is(side, "CONSTANT") && i < m->s->n; i++) {
		const struct sql_literal *l = &m->s->literals[i];
		_cleanup_buf_ struct buf value = BUF_INIT(SQL_KEPT_TEXT);
		char text[MARK_MAX];
		sql_literal_value(l, &value);
		if ((size_t)json_integer_value(at) != l->at ||
		    strcmp(ast_str(literal, "text"), buf_cstr(&value)) != 0)
			continue;
		mark(l, i, text);
		json_object_set_new(literal, "text", json_string(text));
		m->done++;
	}
}

static int mark_comparison(void *arg, json_t *node, struct err *err)
{
	(void)err;
	if (ast_is(node, "COMPARISON")) {
		mark_side(arg, json_object_get(node, "left"));
		mark_side(arg, json_object_get(node, "right"));
	}
	return 0;
}

bool sql_shape_mark(const struct sql_shape *s, json_t *ast)
{
	struct marking m = { .s = s };
	(void)ast_walk(json_object_get(ast, "where_clause"), mark_comparison, &m, NULL);
	return m.done == s->n;
}

int sql_shape_marked(const struct sql_shape *s, const char *text)
{
	for (size_t i = 0; *text && i < s->n; i++) {
		char marked[MARK_MAX];
		mark(&s->literals[i], i, marked);
		if (strcmp(text, marked) == 0)
			return (int)i;
	}
	return -1;
}

static int unmark(void *arg, json_t *node, struct err *err)
{
	const struct sql_shape *s = arg;
	int at = sql_shape_marked(s, ast_str(node, "text"));
	(void)err;
	if (at < 0)
		return 0;
	_cleanup_buf_ struct buf value = BUF_INIT(SQL_KEPT_TEXT);
	sql_literal_value(&s->literals[at], &value);
	json_object_set_new(node, "text", json_string(buf_cstr(&value)));
	return 0;
}

void sql_shape_unmark(const struct sql_shape *s, json_t *ast)
{
	(void)ast_walk(ast, unmark, (void *)(uintptr_t)s, NULL);
}

/* == plans =================================================================================================== */
struct entry {
	int64_t applied;
	bool refused;
	struct sql_kept_plan *plan; /* NULL: seen only */
	struct sql_route *route;    /* its plans have keys of their own */
};

struct sql_kept {
	pthread_mutex_t lock;
	struct map *shapes;
};

struct sql_kept_plan *sql_kept_plan_new(void)
{
	struct sql_kept_plan *p = xcalloc(1, sizeof(*p));
	p->users = 1;
	return p;
}

void sql_kept_plan_drop(struct sql_kept_plan *p)
{
	if (!p || atomic_fetch_sub(&p->users, 1) > 1)
		return;
	free(p->sql);
	free(p->nodes);
	free(p->versions);
	json_decref(p->inputs);
	json_decref(p->cost.dbs);
	json_decref(p->output);
	json_decref(p->reads);
	json_decref(p->lookup);
	free(p->fixed);
	for (size_t i = 0; i < p->n_names; i++)
		free(p->names[i]);
	free(p->names);
	free(p->large);
	free(p);
}

static void entry_free(void *p)
{
	struct entry *e = p;
	sql_kept_plan_drop(e->plan);
	sql_route_free(e->route);
	free(e);
}

struct sql_kept *sql_kept_new(void)
{
	struct sql_kept *k = xcalloc(1, sizeof(*k));
	(void)pthread_mutex_init(&k->lock, NULL);
	k->shapes = map_new(entry_free);
	return k;
}

void sql_kept_free(struct sql_kept *k)
{
	if (!k)
		return;
	map_free(k->shapes);
	(void)pthread_mutex_destroy(&k->lock);
	free(k);
}

static json_t *value_json(const struct sql_literal *l)
{
	_cleanup_buf_ struct buf value = BUF_INIT(SQL_KEPT_TEXT);
	sql_literal_value(l, &value);
	return l->text.p[0] == '\'' ? json_stringn(buf_cstr(&value), value.len)
	                            : json_integer(strtol(buf_cstr(&value), NULL, 10));
}

json_t *sql_shape_values(const struct sql_shape *s)
{
	json_t *values = json_array();
	for (size_t i = 0; i < s->n; i++)
		json_array_append_new(values, value_json(&s->literals[i]));
	return values;
}

struct coord_dag *sql_kept_dag(const struct sql_kept_plan *p, const struct coord_node *node)
{
	struct coord_dag *d = coord_dag_new();
	d->cost = p->cost;
	json_incref(d->cost.dbs);
	d->nodes = xcalloc(1, sizeof(*d->nodes));
	d->nodes[d->n_nodes++] = *node;
	struct coord_stage *s = coord_dag_stage(d, META_BE);
	(void)snprintf(s->name, sizeof(s->name), "final");
	s->output = json_incref(p->output);
	(void)coord_stage_task(s, 0);
	return d;
}

static size_t two_digits(const char *p)
{
	return (size_t)(p[0] - '0') * 10 + (size_t)(p[1] - '0');
}

/* The literal whose mark stands at p, and the mark's length with its quotes; 0: none does. */
static size_t mark_at(const char *p, size_t *ret_n)
{
	if (strncmp(p, "'" MARK_TEXT, sizeof(MARK_TEXT)) == 0) {
		*ret_n = two_digits(p + sizeof(MARK_TEXT));
		return sizeof(MARK_TEXT) + 3;
	}
	if (strncmp(p, "'" MARK_TIME, sizeof(MARK_TIME)) == 0) {
		const char *month = p + sizeof(MARK_TIME);
		*ret_n = (two_digits(month) - 1) * DAYS + two_digits(month + 3) - 1;
		return (month[5] == ' ' ? MOMENT_TEXT : DAY_TEXT) + 2;
	}
	if (strncmp(p, MARK_NUMBER, sizeof(MARK_NUMBER) - 1) != 0)
		return 0;
	*ret_n = two_digits(p + sizeof(MARK_NUMBER) - 1);
	return strspn(p, "0123456789");
}

/* The fragment with the literals of s where the marks are; with values, it has ? there and they go into that array. */
static char *fill(const struct sql_shape *s, const char *sql, json_t *values)
{
	_cleanup_buf_ struct buf out = BUF_INIT(1 << 24);
	for (const char *p = sql; *p;) {
		size_t n = 0, len = mark_at(p, &n);
		if (!len)
			(void)buf_addc(&out, *p++);
		else if (!values)
			(void)buf_add(&out, s->literals[n].text.p, s->literals[n].text.len);
		else if (buf_addc(&out, '?') == 0)
			(void)json_array_append_new(values, value_json(&s->literals[n]));
		p += len;
	}
	return buf_take(&out);
}

char *sql_kept_text(const struct sql_kept_plan *p, const struct sql_shape *s)
{
	return fill(s, p->sql, NULL);
}

json_t *sql_kept_holes(const struct sql_kept_plan *p, const struct sql_shape *s)
{
	if (!p->plain)
		return NULL;
	json_t *values = json_array();
	autofree char *text = fill(s, p->sql, values);
	return json_pack("{s:s, s:o}", "sql", text, "values", values);
}

static struct sql_kept_plan *use(struct sql_kept_plan *p)
{
	atomic_fetch_add(&p->users, 1);
	return p;
}

static const char *key_of(const struct sql_shape *s)
{
	return buf_cstr(&s->key);
}

/* NULL: none, or a value that does not say where it lies. With the lock held. */
static struct entry *find(struct sql_kept *k, struct sql_shape *s, int64_t applied)
{
	struct entry *e = map_get(k->shapes, key_of(s));
	if (s->routed || !e || !e->route || e->applied != applied)
		return e;
	return sql_route_take(e->route, s) ? map_get(k->shapes, key_of(s)) : NULL;
}

struct sql_kept_plan *sql_kept_peek(struct sql_kept *k, struct sql_shape *s, int64_t applied)
{
	(void)pthread_mutex_lock(&k->lock);
	const struct entry *e = find(k, s, applied);
	struct sql_kept_plan *p = e && e->applied == applied && e->plan ? use(e->plan) : NULL;
	(void)pthread_mutex_unlock(&k->lock);
	return p;
}

/* When full, all begin anew: those that are in use are back soon. */
static void put(struct sql_kept *k, const char *key, struct entry *e)
{
	if (map_count(k->shapes) >= SQL_KEPT_MAX && !map_get(k->shapes, key)) {
		map_free(k->shapes);
		k->shapes = map_new(entry_free);
	}
	map_put(k->shapes, key, e);
}

enum sql_kept_state sql_kept_get(struct sql_kept *k, struct sql_shape *s, int64_t applied,
                                 struct sql_kept_plan **ret)
{
	enum sql_kept_state state = SQL_KEPT_MAKE;
	(void)pthread_mutex_lock(&k->lock);
	struct entry *e = find(k, s, applied);
	if (e && e->applied == applied && e->plan) {
		*ret = use(e->plan);
		state = SQL_KEPT_YES;
	} else if (s->lost || (e && e->applied == applied && e->refused)) {
		state = SQL_KEPT_NEVER;
	} else if (!e && !s->routed) {
		put(k, key_of(s), xcalloc(1, sizeof(*e)));
		state = SQL_KEPT_NO;
	}
	(void)pthread_mutex_unlock(&k->lock);
	return state;
}

void sql_kept_put(struct sql_kept *k, struct sql_shape *s, int64_t applied,
                  struct sql_kept_plan *plan, struct sql_route *route)
{
	struct entry *e = xcalloc(1, sizeof(*e)), *plans = NULL;
	*e = (struct entry){ .applied = applied, .refused = !plan, .plan = plan };
	(void)pthread_mutex_lock(&k->lock);
	if (route && !s->routed) {
		plans = xcalloc(1, sizeof(*plans));
		*plans = (struct entry){ .applied = applied, .route = route };
		put(k, key_of(s), plans);
	}
	if (!s->lost && (!plans || sql_route_take(route, s)))
		put(k, key_of(s), e);
	else
		entry_free(e);
	if (!plans)
		sql_route_free(route);
	(void)pthread_mutex_unlock(&k->lock);
}

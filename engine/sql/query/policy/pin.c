#include "engine/sql/query/policy/pin.h"

#include <stdatomic.h>

#include "engine/catalog/state/access/policy.h"
#include "engine/catalog/state/frontends.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/dialect/syntax.h"
#include "engine/planner/bind/policy.h"
#include "engine/sql/query/external/lake.h"
#include "engine/sql/query/policy/body.h"
#include "engine/sql/session/background.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

#define RESERVED "__parameter_%zu"

enum { RETRY_MS = 60000, NAMES_MAX = 2000 };

static bool is_pinned(const json_t *is)
{
	return json_equal(data_get(is, "pinned.source"), json_object_get(is, "body")) &&
	       json_equal(data_get(is, "pinned.parameters"), json_object_get(is, "parameters"));
}

void sql_policy_use_pin(json_t *is)
{
	if (!is_pinned(is))
		return;
	json_object_set(is, "body", data_get(is, "pinned.body"));
	DATA_EACH(p, json_object_get(is, "parameters"))
		json_object_set_new(p, "name", json_sprintf(RESERVED, p_at));
}

struct pinning {
	struct sql_query_context cx;
	const json_t *parameters;
	json_t *meaning; /* The bound tree of the original body. */
};

/* With own_names, a parameter also has the name that its author gave it. */
static int meaning_of(const struct pinning *p, const char *body, bool own_names, json_t **ret,
                      struct err *err)
{
	_cleanup_(sql_query_free) struct sql_query q = { .cx = &p->cx, .stored = true, .err = err };
	_cleanup_json_ json_t *names = json_array(), *holder = NULL;
	const struct bind_catalog catalog = sql_body_catalog(&q);
	json_t *tree = NULL;
	DATA_EACH(one, p->parameters)
		json_array_append_new(names, json_pack("[o,s*]", json_sprintf(RESERVED, one_at),
		                                       own_names ? data_text(one, "name") : NULL));
	if (sql_body_parse(&q, &p->cx, body, &tree) < 0)
		return err->code;
	holder = json_pack("{s:o}", "body", tree);
	if (bind_policy_names(&catalog, p->cx.db, names, holder, err) < 0)
		return err->code;
	*ret = TAKE_PTR(holder);
	return 0;
}

static bool means_the_same(const struct pinning *p, const char *body, bool own_names)
{
	_cleanup_json_ json_t *meaning = NULL;
	return meaning_of(p, body, own_names, &meaning, &(struct err)ERR_INIT) == 0 &&
	       json_equal(meaning, p->meaning);
}

/* A token is the parameter if the reserved name in its place binds to the same tree. A select item may need its name as an alias.
 * Returns the token's replacement, malloc'd, or NULL. */
static char *replacement(const struct pinning *p, const char *before, const struct sql_token *t,
                         size_t parameter)
{
	for (int aliased = 0; aliased <= 1; aliased++) {
		autofree char *name =
			xasprintf(" " RESERVED " %s%.*s", parameter, aliased ? "AS " : "",
		                  aliased ? (int)t->text.len : 0, t->text.p);
		autofree char *body = xasprintf("%s%s%s", before, name, t->text.p + t->text.len);
		if (means_the_same(p, body, true))
			return TAKE_PTR(name);
	}
	return NULL;
}

static int rename_parameters(const struct pinning *p, const char *body, struct buf *out,
                             struct err *err)
{
	struct sql_parser parser;
	size_t copied = 0, tried = 0;
	for (sql_parser_init(&parser, str_of(body), err); parser.t.kind != SQL_TOK_END;
	     sql_advance(&parser)) {
		autofree char *value = sql_token_value(&parser.t);
		DATA_EACH(one, p->parameters) {
			if (!str_caseeqs(str_of(value), data_text(one, "name")))
				continue;
			if (++tried > NAMES_MAX)
				return err_set(err, SQL_ERR(1064),
				               "the body names them more than %d times", NAMES_MAX);
			(void)buf_add(out, body + copied, parser.t.at - copied);
			autofree char *name = replacement(p, buf_cstr(out), &parser.t, one_at);
			(void)buf_adds(out, name ? name : "");
			copied = parser.t.at + (name ? parser.t.text.len : 0);
		}
	}
	(void)buf_adds(out, body + copied);
	if (parser.rc == 0 && !means_the_same(p, buf_cstr(out), false))
		return err_set(err, SQL_ERR(1064), "give the parameters names that no column has");
	return parser.rc;
}

int sql_policy_pin(const struct sql_query_context *of, json_t *is, struct err *err)
{
	if (is_pinned(is))
		return 0;
	const char *body = data_text(is, "body");
	struct pinning p = { .cx = sql_body_context(of, of->db, data_get_int(is, "mode", 0)),
		             .parameters = json_object_get(is, "parameters") };
	_cleanup_json_ json_t *meaning = NULL;
	_cleanup_buf_ struct buf text = BUF_INIT(SQL_TEXT_MAX);
	if (meaning_of(&p, body, true, &meaning, err) < 0)
		return err->code;
	p.meaning = meaning;
	if (rename_parameters(&p, body, &text, err) < 0)
		return err->code;
	return json_object_set_new(is, "pinned",
	                           json_pack("{s:s, s:o, s:s}", "source", body, "parameters",
	                                     json_deep_copy(p.parameters), "body",
	                                     buf_cstr(&text)));
}

/* == hidden parameters ======================================================================================= */
struct hiding {
	const json_t *parameters;
	const char *hidden;
};

static const char *bare_name(const json_t *node)
{
	return ast_is(node, "COLUMN_REF") && !data_get(node, "column_names.1")
	               ? data_text(node, "column_names.0")
	               : "";
}

/* In `p IN (SELECT p FROM …)`, the select item can only mean the column. */
static bool lists_namesake(const json_t *node, const json_t *parameters)
{
	const struct str item = str_of(bare_name(data_get(node, "subquery.node.select_list.0")));
	DATA_EACH(p, data_is(node, "subquery_type", "ANY") ? parameters : NULL) {
		autofree char *reserved = xasprintf(RESERVED, p_at);
		if (str_caseeqs(item, data_text(p, "name")))
			return strcmp(bare_name(json_object_get(node, "child")), reserved) == 0;
	}
	return false;
}

/* Pinning has renamed the parameters, so a name that remains is a column's. In a body that is not pinned, it may be one. */
/* NOLINTNEXTLINE(misc-no-recursion): the parser limits the tree's depth */
static int stop_at_hidden(void *hiding, json_t *node, struct err *err)
{
	struct hiding *h = hiding;
	if (lists_namesake(node, h->parameters)) {
		_cleanup_json_ json_t *rest = json_copy(data_get(node, "subquery.node"));
		(void)json_object_del(rest, "select_list");
		return ast_walk(rest, stop_at_hidden, h, err) < 0 ? -1 : AST_SKIP;
	}
	DATA_EACH(p, h->parameters)
		if (str_caseeqs(str_of(bare_name(node)), data_text(p, "name"))) {
			h->hidden = data_text(p, "name");
			return -1;
		}
	return 0;
}

static int cut_subquery(void *hiding, json_t *node, struct err *err)
{
	if (!ast_is(node, "SUBQUERY"))
		return 0;
	if (ast_walk(node, stop_at_hidden, hiding, err) < 0)
		plan_become(node, ast_new_parameter("__ambiguous"));
	return AST_SKIP;
}

int sql_policy_cut_ambiguous(json_t *body, const json_t *parameters, struct err *err)
{
	struct hiding h = { parameters, NULL };
	(void)ast_walk(body, cut_subquery, &h, NULL);
	return h.hidden ? err_set(err, SQL_ERR(1052),
	                          "The name '%.100s' is ambiguous: a column of a subquery hides "
	                          "that "
	                          "parameter; rename the parameter",
	                          h.hidden)
	                : 0;
}

int sql_policy_check_names(const struct sql_query_context *of, const json_t *is, struct err *err)
{
	const struct sql_query_context cx =
		sql_body_context(of, of->db, data_get_int(is, "mode", 0));
	_cleanup_(sql_query_free) struct sql_query q = { .cx = &cx, .stored = true, .err = err };
	_cleanup_json_ json_t *body = NULL;
	if (sql_body_parse(&q, &cx, data_text(is, is_pinned(is) ? "pinned.body" : "body"), &body) <
	    0)
		return err->code;
	return sql_policy_cut_ambiguous(body, json_object_get(is, "parameters"), err);
}

/* == policies of earlier releases ============================================================================ */
static const char *db_of(struct meta *m, const json_t *d)
{
	size_t at = 0;
	const char *db;
	while ((db = meta_next_db(m, &at)) && meta_db_id(m, db) != data_get_int(d, "is.db_id", 0))
		continue;
	return db;
}

static bool needs_pin(void *meta, const json_t *d)
{
	return !is_pinned(json_object_get(d, "is")) && db_of(meta, d);
}

static int pin_stored(struct sql_server *server, const json_t *d, struct err *err)
{
	_cleanup_(sql_session_freep) struct sql_session *s =
		sql_background_session(server, "root", "policies");
	struct sql_query_context cx = sql_session_context(s);
	_cleanup_json_ json_t *is = json_deep_copy(json_object_get(d, "is"));
	meta_rdlock(server->meta);
	autofree char *db = str_dup(str_of(db_of(server->meta, d)));
	meta_rdunlock(server->meta);
	cx.db = db;
	if (sql_policy_pin(&cx, is, err) < 0)
		return err->code;
	return meta_submit(server->meta, META_REDEFINE,
	                   json_pack("{s:s, s:s, s:O, s:O}", "kind", data_text(d, "kind"), "name",
	                             data_text(d, "name"), "if", json_object_get(d, "is"), "is",
	                             is),
	                   NULL, err);
}

void sql_policies_pin_earlier(struct sql_server *server)
{
	static const char *const kinds[] = { META_ROW_POLICY, META_MASKING_POLICY };
	/* A body whose table is missing or unreachable must not delay each DDL statement. */
	static _Atomic int64_t retry_at;
	if (!meta_leads(server->meta) || clock_mono_ms() < atomic_load(&retry_at))
		return;
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
		_cleanup_json_ json_t *all = meta_definitions_where(
			server->meta, kinds[i], META_DEFINITIONS_MAX, needs_pin, server->meta);
		DATA_EACH(d, all) {
			struct err err = ERR_INIT;
			const int rc = pin_stored(server, d, &err);
			if (rc == 0 || rc == SQL_ERR(1213))
				continue;
			log_debug("could not pin the parameters of %s %s: %s", kinds[i],
			          data_text(d, "is.name"), err.msg);
			atomic_store(&retry_at, clock_mono_ms() + RETRY_MS);
		}
	}
}

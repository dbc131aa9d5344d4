#include "engine/sql/query/cache/depends.h"

#include <sys/param.h>

#include "engine/catalog/lake/lake.h"
#include "engine/parser/dialect/zone.h"
#include "engine/parser/translate/allow.h"
#include "engine/sql/plancache/results.h"
#include "engine/sql/query/policy/policy.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/session_priv.h"
#include "engine/sql/session/stop.h"
#include "lib/data/base64.h"
#include "lib/data/json.h"

enum { DAY_S = 86400, VALUE_BYTES = 80 /* A JSON string needs about so many beside its text. */ };

/* == keys ==================================================================================================== */
bool sql_may_cache(const struct sql_query_context *cx)
{
	return cx->session && !cx->plan_seed && !cx->txn && cx->policies == SQL_POLICIES_APPLY;
}

/* The values come from the context, because SET GLOBAL may have changed the variables since that was made. */
char *sql_cache_key(const struct sql_query_context *cx, const char *kind, const char *text)
{
	const char *limit = cx->limited ? map_get(cx->session->variables, "sql_select_limit") : "";
	const char *db = cx->db ? cx->db : "";
	return xasprintf("%s %x %x %x %d%d%d%d %lld %s %s %s %zu %s\n%s", kind, cx->modes,
	                 cx->overflow, cx->disabled_rules, cx->rewrites, cx->summaries, cx->cached,
	                 cx->cache.scan_rows != 0, (long long)cx->preagg_rows, limit, cx->zone,
	                 cx->session->temporary, strlen(db), db, text);
}

static char *key_of_tree(const struct sql_query_context *cx, const struct sql_dependency *question)
{
	const struct str db = str_of(question->db);
	autofree char *kind = xasprintf("tree %d %lld %zu %s", (int)question->kind,
	                                (long long)question->id, db.len, db.len ? db.p : "");
	return sql_cache_key(cx, kind, question->text);
}

/* Accounts with equal entitlements share this entry. */
static char *key_of_resolved_policy(const struct sql_answer *digest)
{
	autofree char *encoded =
		data_base64_encode((struct str){ (const char *)digest, sizeof(*digest) });
	return xasprintf("policy %s", encoded);
}

/* == answers ================================================================================================= */
static struct sql_answer digest_of(const json_t *value)
{
	autofree char *text = data_json_text(value);
	return sql_answer_digest(str_of(text));
}

static bool date_at(const char *zone, int64_t now_ms, struct sql_answer *ret)
{
	int offset = 0;
	if (sql_zone_offset_at(zone, now_ms / 1000, &offset, &(struct err)ERR_INIT) < 0)
		return false;
	*ret = sql_answer_number((now_ms / 1000 + offset) / DAY_S);
	return true;
}

static json_t *all_roles_of(const struct sql_session *s)
{
	if (strcmp(s->user, "root") == 0)
		return json_pack("{s:b}", "root", true);
	const struct meta_who me = sql_who(s);
	_cleanup_meta_rdunlock_ struct meta *m = s->server->meta;
	meta_rdlock(m);
	_cleanup_json_ json_t *queue = json_pack("[s]", "public"),
			      *active = meta_roles_of(m, &me, true);
	json_array_extend(queue, active);
	json_t *all = json_object();
	for (size_t i = 0; i < json_array_size(queue); i++) {
		const char *name = json_string_value(json_array_get(queue, i));
		const struct meta_account *role = meta_account(m, name, true);
		if (role && !json_object_get(all, name))
			json_array_extend(queue, role->roles);
		json_object_set_new(all, name, json_true());
	}
	return all;
}

bool sql_rows_are_current(const struct sql_query_context *cx, struct coord_version v)
{
	if (v.table & LAKE_ID) {
		const struct s3_wait wait = {
			.by = deadline_in(MIN(cx->query_timeout_ms, LAKE_REQUEST_MS)),
			.should_stop = cx->session ? sql_session_should_stop : NULL,
			.arg = cx->session
		};
		return lake_is_current(cx->server->lake, v.table, v.version, cx->began_us, wait);
	}
	_cleanup_meta_rdunlock_ struct meta *locked = cx->server->meta;
	meta_rdlock(locked);
	const struct meta_table *t = meta_table_by_id(locked, v.table);
	return t && t->version == v.version;
}

static bool may_read(const struct sql_query_context *cx, const char *db, const char *name)
{
	return sql_may_read(cx->session, db, name, &(struct err)ERR_INIT) == 0;
}

/* Answers the questions that need no lookup. */
static bool answer_directly(void *context, const struct sql_dependency *d, struct sql_answer *ret)
{
	const struct sql_query_context *cx = context;
	struct meta *m = cx->server->meta;
	switch (d->kind) {
	case SQL_ON_NAME:
		*ret = sql_answer_number(meta_name_changed(m, d->db, d->text));
		return true;
	case SQL_ON_PART:
		*ret = sql_answer_number(meta_part_changed(m, (enum meta_part)d->id));
		return true;
	case SQL_ON_CATALOG:
		*ret = sql_answer_number(meta_ddl_index(m));
		return true;
	case SQL_ON_ROWS:
		*ret = d->answer;
		return sql_rows_are_current(
			cx, (struct coord_version){ d->id, (int64_t)d->answer.words[0] });
	case SQL_ON_PRIVILEGE:
		*ret = d->answer;
		return may_read(cx, d->db, d->text);
	case SQL_ON_MAY_READ:
		*ret = sql_answer_number(may_read(cx, d->db, d->text));
		return true;
	case SQL_ON_DATE:
		return date_at(d->text, cx->now_ms ? cx->now_ms : clock_real_ms(), ret);
	case SQL_ON_USER:
		*ret = sql_answer_digest(str_of(cx->user));
		return true;
	case SQL_ON_ROLES: {
		autofree char *roles = sql_active_roles(cx->session);
		*ret = sql_answer_digest(str_of(roles));
		return true;
	}
	case SQL_ON_ALL_ROLES: {
		_cleanup_json_ json_t *roles = all_roles_of(cx->session);
		*ret = digest_of(roles);
		return true;
	}
	default:
		return false;
	}
}

/* What a policy or view has become for the sessions for which its dependencies hold. */
struct known_tree {
	struct sql_entry entry;
	struct sql_answer digest;
	struct sql_shape shape; /* The shape, if the tree is a policy. */
};

static void clear_tree(struct sql_entry *e)
{
	json_decref(((struct known_tree *)e)->shape.values);
}

static const struct sql_entry_type tree_entry = { .size = sizeof(struct known_tree),
	                                          .clear = clear_tree };

static void known_tree_drop(struct known_tree *t)
{
	sql_entry_drop((struct sql_entry *)t);
}
DEFINE_CLEANUP(struct known_tree, known_tree_drop)

static struct known_tree *find_tree(const struct sql_query_context *cx,
                                    const struct sql_dependency *question)
{
	autofree char *key = key_of_tree(cx, question);
	return sql_store_get(cx->server->results, key, &tree_entry,
	                     (struct sql_resolver){ answer_directly, (void *)cx });
}

static bool recall_tree(const struct sql_query_context *cx, const struct sql_dependency *question,
                        struct sql_answer *ret)
{
	_cleanup_(known_tree_dropp) struct known_tree *known = find_tree(cx, question);
	if (known)
		*ret = known->digest;
	return known != NULL;
}

/* Resolves the policy or view as binding does, which records the answer. */
static bool compute_tree(const struct sql_query *of, const struct sql_dependency *question,
                         struct sql_answer *ret)
{
	_cleanup_(sql_dependencies_clear) struct sql_dependencies recorded = { 0 };
	_cleanup_json_ json_t *tree = NULL;
	struct sql_query_context cx = *of->cx;
	struct err ignored = ERR_INIT;
	struct sql_query q = { .cx = &cx,
		               .cancelled = of->cancelled,
		               .cancelled_arg = of->cancelled_arg,
		               .err = &ignored };
	cx.dependencies = &recorded;
	if (question->kind == SQL_ON_VIEW) {
		const struct meta_view view = { (char *)question->text, (char *)question->db,
			                        .mode = question->id };
		if (sql_query_open_view(&q, &view, &tree) < 0)
			return false;
	} else if (data_json_parse(str_of(question->text), &tree, NULL) < 0 ||
	           sql_policy_resolve(&q, tree) < 0) {
		return false;
	}
	if (recorded.unknown || recorded.list.n != 1 || recorded.list.v->kind != question->kind)
		return false;
	*ret = recorded.list.v->answer;
	return true;
}

/* Binding reports a failure, so the other caches need not repeat it. */
static bool look_up_tree(struct sql_query *q, const struct sql_dependency *d,
                         struct sql_answer *ret)
{
	q->skips_lookups = q->skips_lookups || !compute_tree(q, d, ret);
	return !q->skips_lookups;
}

static struct known_tree *policy_of(struct sql_query *q, const char *attachment)
{
	const struct sql_dependency question = { SQL_ON_POLICY, .text = attachment };
	struct known_tree *known = find_tree(q->cx, &question);
	if (known || !look_up_tree(q, &question, &(struct sql_answer){ 0 }))
		return known;
	return find_tree(q->cx, &question);
}

static bool answer(void *query, const struct sql_dependency *d, struct sql_answer *ret)
{
	struct sql_query *q = query;
	if (d->kind == SQL_ON_POLICY || d->kind == SQL_ON_VIEW)
		return recall_tree(q->cx, d, ret) || look_up_tree(q, d, ret);
	if (d->kind != SQL_ON_SHAPE)
		return answer_directly((void *)q->cx, d, ret);
	_cleanup_(known_tree_dropp) struct known_tree *known = policy_of(q, d->text);
	if (known)
		*ret = known->shape.digest;
	return known != NULL;
}

json_t *sql_depend_on_values(struct sql_query *q, const struct sql_dependencies *of_plan,
                             struct sql_dependencies *ret)
{
	_cleanup_json_ json_t *values = json_object();
	for (size_t i = 0; i < of_plan->list.n; i++) {
		struct sql_dependency d = of_plan->list.v[i];
		if (d.kind == SQL_ON_SHAPE || d.kind == SQL_ON_POLICY) {
			_cleanup_(known_tree_dropp) struct known_tree *known = policy_of(q, d.text);
			if (!known ||
			    memcmp(d.kind == SQL_ON_SHAPE ? &known->shape.digest : &known->digest,
			           &d.answer, sizeof(d.answer)) != 0)
				return NULL;
			json_object_set(values, d.text, known->shape.values);
			d.kind = SQL_ON_POLICY;
			d.answer = known->digest;
		}
		sql_dependencies_add(ret, d);
	}
	return TAKE_PTR(values);
}

void sql_depend_on_shapes(const struct sql_query_context *cx, struct sql_dependencies *ret)
{
	for (size_t i = 0; i < cx->dependencies->list.n; i++) {
		struct sql_dependency d = cx->dependencies->list.v[i];
		_cleanup_(known_tree_dropp) struct known_tree *known =
			d.kind == SQL_ON_POLICY ? find_tree(cx, &d) : NULL;
		if (known) {
			d.kind = SQL_ON_SHAPE;
			d.answer = known->shape.digest;
		}
		sql_dependencies_add(ret, d);
	}
}

struct sql_resolver sql_query_resolver(struct sql_query *q)
{
	return (struct sql_resolver){ answer, q };
}

/* == recording =============================================================================================== */
void sql_depend(const struct sql_query_context *cx, struct sql_dependency question)
{
	if (cx->dependencies && !answer_directly((void *)cx, &question, &question.answer))
		cx->dependencies->unknown = true;
	sql_dependencies_add(cx->dependencies, question);
}

void sql_depend_on_name(const struct sql_query_context *cx, const char *db, const char *name)
{
	sql_depend(cx, (struct sql_dependency){ SQL_ON_NAME, .db = db, .text = name });
}

void sql_depend_on_part(const struct sql_query_context *cx, enum meta_part part)
{
	sql_depend(cx, (struct sql_dependency){ SQL_ON_PART, .id = part });
}

void sql_depend_on_date(const struct sql_query_context *cx, const char *zone, int64_t now_ms)
{
	struct sql_query_context then = *cx;
	then.now_ms = now_ms;
	sql_depend(&then, (struct sql_dependency){ SQL_ON_DATE, .text = zone });
}

void sql_depend_on_unknown(struct sql_query *q, enum profile_miss why)
{
	profile_record_miss(&q->watch.record, why);
	q->reads |= SQL_READS_OTHER;
	if (q->cx->dependencies)
		q->cx->dependencies->unknown = true;
}

void sql_depend_on_rows(struct sql_dependencies *all, const struct coord_version *v, size_t n)
{
	for (size_t i = 0; i < n; i++)
		sql_dependencies_add(
			all, (struct sql_dependency){ SQL_ON_ROWS, .id = v[i].table,
		                                      .answer = sql_answer_number(v[i].version) });
}

char *sql_depend_on_roles(const struct sql_query_context *cx)
{
	char *roles = sql_active_roles(cx->session);
	sql_dependencies_add(cx->dependencies,
	                     (struct sql_dependency){ SQL_ON_ROLES,
	                                              .answer = sql_answer_digest(str_of(roles)) });
	return roles;
}

json_t *sql_depend_on_all_roles(const struct sql_query_context *cx)
{
	json_t *roles = all_roles_of(cx->session);
	sql_dependencies_add(
		cx->dependencies,
		(struct sql_dependency){ SQL_ON_ALL_ROLES, .answer = digest_of(roles) });
	return roles;
}

bool sql_depend_on_may_read(const struct sql_query_context *cx, const char *db, const char *name)
{
	const bool may = may_read(cx, db, name);
	sql_dependencies_add(cx->dependencies,
	                     (struct sql_dependency){ SQL_ON_MAY_READ, db, name,
	                                              .answer = sql_answer_number(may) });
	return may;
}

static bool is_personal(const struct sql_dependencies *all)
{
	for (size_t i = 0; i < all->list.n; i++) {
		const enum sql_dependency_kind kind = all->list.v[i].kind;
		if (kind == SQL_ON_USER || kind == SQL_ON_ROLES || kind == SQL_ON_ALL_ROLES)
			return true;
	}
	return false;
}

void sql_depend_on_tree(const struct sql_query_context *cx, struct sql_dependency question,
                        const json_t *tree, const struct sql_dependencies *own)
{
	/* A lookup keeps the details, so that validating it never runs another. */
	if (!cx->dependencies || cx->lookup_depth || own->unknown || !is_personal(own)) {
		sql_dependencies_merge(cx->dependencies, own);
		return;
	}
	autofree char *key = key_of_tree(cx, &question), *text = data_json_text(tree);
	question.answer = sql_answer_digest(str_of(text));
	if (question.kind == SQL_ON_POLICY && strlen(text) <= SQL_RESULT_BYTES) {
		autofree char *shared = key_of_resolved_policy(&question.answer);
		sql_blob_put(cx->server->results, shared, str_of(text), NULL);
	}
	struct known_tree *known = sql_entry_new(&tree_entry, own);
	size_t bytes = 0;
	known->digest = question.answer;
	if (question.kind == SQL_ON_POLICY)
		known->shape = sql_shape_of(tree);
	DATA_EACH(value, known->shape.values)
		bytes += VALUE_BYTES + json_string_length(value);
	sql_store_put(cx->server->results, key, &known->entry, bytes);
	sql_dependencies_add(cx->dependencies, question);
}

json_t *sql_depend_on_known_policy(const struct sql_query_context *cx, const char *attachment)
{
	struct sql_dependency question = { SQL_ON_POLICY, .text = attachment };
	if (cx->lookup_depth || !recall_tree(cx, &question, &question.answer))
		return NULL;
	autofree char *key = key_of_resolved_policy(&question.answer);
	_cleanup_(sql_blob_dropp) struct sql_blob *known = sql_blob_get(
		cx->server->results, key, (struct sql_resolver){ answer_directly, (void *)cx });
	json_t *policy = NULL;
	if (!known || data_json_parse(known->bytes, &policy, NULL) < 0)
		return NULL;
	sql_dependencies_add(cx->dependencies, question);
	return policy;
}

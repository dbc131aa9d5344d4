/* The web page: embedded files and the document that they show. */
#include "engine/server/http/workbench.h"
#include "engine/catalog/auth/authenticate.h"
#include "engine/catalog/state/access/policy.h"
#include "engine/catalog/state/access/privileges.h"
#include "engine/catalog/meta/forward.h"
#include "engine/catalog/meta/txn.h"
#include "engine/scheduler/profile/request.h"
#include "lib/data/json.h"
#include "lib/net/http_login.h"

#define OWN(file) ".incbin \"engine/server/http/web/" file "\"\n"
/* From Debian's libjs-codemirror, at build time. */
#define CODEMIRROR(file) ".incbin \"/usr/share/javascript/codemirror/" file "\"\n.byte 10\n"
#define SCRIPT(X, name) X(name, "/web/" #name ".js", "javascript", OWN(#name ".js"))

/* X(name, path, type, content) */
#define FILES(X)                                                                                  \
	X(index, "/", "html", OWN("index.html"))                                                  \
	X(style, "/web/style.css", "css", OWN("style.css"))                                       \
	X(codemirror_style, "/web/codemirror.css", "css",                                         \
	  CODEMIRROR("lib/codemirror.css") CODEMIRROR("addon/hint/show-hint.css"))                \
	X(codemirror, "/web/codemirror.js", "javascript",                                         \
	  CODEMIRROR("lib/codemirror.js") CODEMIRROR("mode/sql/sql.js")                           \
	          CODEMIRROR("addon/hint/show-hint.js") CODEMIRROR("addon/edit/matchbrackets.js") \
	                  CODEMIRROR("addon/display/placeholder.js"))                             \
	SCRIPT(X, app)                                                                            \
	SCRIPT(X, catalog)                                                                        \
	SCRIPT(X, chart)                                                                          \
	SCRIPT(X, cluster)                                                                        \
	SCRIPT(X, download)                                                                       \
	SCRIPT(X, saved)                                                                          \
	SCRIPT(X, editor)                                                                         \
	SCRIPT(X, import)                                                                         \
	SCRIPT(X, login)                                                                          \
	SCRIPT(X, profile)                                                                        \
	SCRIPT(X, queries)                                                                        \
	SCRIPT(X, query)                                                                          \
	SCRIPT(X, views)

#define EMBED(name, path, type, content)                                            \
	__asm__(".section .rodata\nfront_" #name "_start:\n" content "front_" #name \
	        "_end:\n.byte 0\n.previous\n");                                     \
	extern const char front_##name##_start[], front_##name##_end[];
FILES(EMBED)

#define ENTRY(name, path, type, content) \
	{ path, "text/" type "; charset=utf-8", front_##name##_start, front_##name##_end },
static const struct {
	const char *path, *type;
	const char *start, *end;
} files[] = { FILES(ENTRY) };

void front_page(void *arg, struct http_req *r)
{
	(void)arg;
	for (size_t i = 0; i < ARRAY_LEN(files); i++) {
		if (!str_eqs(http_req_path(r), files[i].path))
			continue;
		http_answer_header(r, "Cache-Control", "no-cache");
		http_answer_header(r, "X-Content-Type-Options", "nosniff");
		http_answer_header(r, "Content-Security-Policy",
		                   "default-src 'none'; script-src 'self'; style-src 'self'; "
		                   "connect-src 'self'; img-src data:; frame-ancestors 'none'");
		http_answer(
			r, 200, files[i].type,
			(struct str){ files[i].start, (size_t)(files[i].end - files[i].start) });
		return;
	}
	http_answer_error(r, 404, "there is no such page");
}

/* A text that may have been cut inside a character: JSON takes whole ones only. */
static json_t *whole_text(const char *text)
{
	size_t len = strlen(text);
	json_t *j = json_stringn(text, len);
	for (size_t cut = 1; !j && cut < 4 && cut < len; cut++)
		j = json_stringn(text, len - cut);
	return j ? j : json_string("?");
}

static json_t *nodes_json(struct front *f)
{
	size_t n = 0;
	autofree struct cluster_node *nodes =
		cluster_list_with_tablets(f->config.cluster, 1U << META_BE | 1U << META_CN, &n);
	json_t *list = json_array();
	for (size_t i = 0; i < n; i++) {
		const struct cluster_node *d = &nodes[i];
		json_array_append_new(
			list,
			json_pack("{s:I, s:s, s:s, s:i, s:b, s:b, s:b, s:i, s:i, s:I, s:I, s:I, "
		                  "s:i, s:s, s:o}",
		                  "id", (json_int_t)d->id, "role", d->role == META_BE ? "BE" : "CN",
		                  "host", d->host, "port", d->heartbeat_port, "alive", d->alive,
		                  "draining", d->draining, "decommissioned", d->decommissioned,
		                  "slots", d->slots, "running", d->running, "tablets",
		                  (json_int_t)d->tablets, "mem_used", (json_int_t)d->mem_used,
		                  "mem_limit", (json_int_t)d->mem_limit, "cpu_cores", d->cpu_cores,
		                  "version", d->version, "error",
		                  whole_text(d->alive ? "" : d->error)));
	}
	return list;
}

/* Done and all tasks of a query that runs, when they are known. */
static void add_progress(json_t *j, const char *id, const struct profile_row *live, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		if (strcmp(live[i].query_id, id) != 0 || !live[i].tasks)
			continue;
		json_object_set_new(j, "done", json_integer((json_int_t)live[i].done));
		json_object_set_new(j, "tasks", json_integer((json_int_t)live[i].tasks));
		json_object_set_new(j, "scanned", json_integer(live[i].scanned));
		json_object_set_new(j, "to_scan", json_integer(live[i].to_scan));
		return;
	}
}

/* sql: whether statements and users are shown. */
static json_t *queries_json(struct front *f, bool sql, const char *only)
{
	enum { LIVE_MAX = 10 * FRONT_QUERIES_SHOWN };
	autofree struct admit_query *queries = xcalloc(LIVE_MAX, sizeof(*queries));
	autofree struct profile_row *live = xcalloc(LIVE_MAX, sizeof(*live));
	size_t n = admit_queries(f->config.admit, queries, LIVE_MAX);
	size_t n_live = profile_list(f->config.profiles, PROFILE_LIVE, live, LIVE_MAX);
	int64_t now = clock_real_ms();
	json_t *list = json_array();
	for (size_t i = 0; i < n && json_array_size(list) < FRONT_QUERIES_SHOWN; i++) {
		const struct admit_query *q = &queries[i];
		if (only && strcmp(only, q->user) != 0)
			continue;
		json_t *j = json_pack("{s:s, s:s, s:b, s:I, s:i}", "id", q->query_id, "group",
		                      q->group, "pending", q->pending, "age_ms",
		                      (json_int_t)(now - q->since_ts), "slots", q->slots);
		if (sql) {
			json_object_set_new(j, "sql", whole_text(q->sql));
			json_object_set_new(j, "user", whole_text(q->user));
		}
		if (q->pending)
			json_object_set_new(j, "wait", json_string(admit_wait_name(q->wait)));
		add_progress(j, q->query_id, live, n_live);
		json_array_append_new(list, j);
	}
	return list;
}

/* Those that have a profile. */
static json_t *ended_json(struct front *f, bool sql, const char *only, size_t max)
{
	size_t most = only ? profile_count(f->config.profiles) : max;
	autofree struct profile_row *rows = xcalloc(most + 1, sizeof(*rows));
	size_t n = profile_list(f->config.profiles, PROFILE_ENDED, rows, most);
	json_t *list = json_array();
	for (size_t i = 0; i < n && json_array_size(list) < max; i++) {
		if (only && strcmp(only, rows[i].user) != 0)
			continue;
		json_t *j = json_pack("{s:s, s:s, s:I, s:I}", "id", rows[i].query_id, "state",
		                      rows[i].state, "start", (json_int_t)rows[i].start_ts,
		                      "total_ms", (json_int_t)rows[i].total_ms);
		if (sql) {
			json_object_set_new(j, "sql", whole_text(rows[i].sql));
			json_object_set_new(j, "user", whole_text(rows[i].user));
		}
		json_array_append_new(list, j);
	}
	return list;
}

json_t *front_document(struct front *f, enum front_who who, const char *only)
{
	bool sql = who == FRONT_SIGNED_IN || only;
	struct admit_load l;
	struct front_stats s = front_get_stats(f);
	int be = 0, cn = 0;
	admit_get_load(f->config.admit, &l);
	cluster_slots(f->config.cluster, &be, &cn);
	json_t *j = json_pack("{s:s, s:s, s:I, s:I, s:b, s:b}", "name", f->config.name, "version",
	                      f->config.version, "now", (json_int_t)clock_real_ms(), "start",
	                      (json_int_t)f->start_ts, "draining", atomic_load(&f->draining), "sql",
	                      sql);
	json_object_set_new(j, "queue",
	                    json_pack("{s:i, s:i, s:f, s:i, s:i, s:i, s:i, s:I, s:I}", "pending",
	                              l.pending, "running", l.running, "oldest_wait_s",
	                              l.oldest_wait_s, "required_slots", l.required_slots,
	                              "running_slots_cn", l.running_slots_cn, "slots_be", be,
	                              "slots_cn", cn, "timeouts", (json_int_t)l.timeouts,
	                              "rejected", (json_int_t)l.rejected));
	json_object_set_new(j, "totals",
	                    json_pack("{s:I, s:I, s:I, s:f, s:f, s:I}", "connections",
	                              (json_int_t)s.connections, "queries", (json_int_t)s.queries,
	                              "errors", (json_int_t)s.query_errors, "p50_s",
	                              l.service_p50_s, "p95_s", l.service_p95_s, "loads",
	                              (json_int_t)meta_txn_running(f->config.meta)));
	json_object_set_new(j, "groups", front_groups(f));
	json_object_set_new(j, "nodes", only ? json_array() : nodes_json(f));
	json_object_set_new(j, "decisions", only ? json_array() : front_decisions(f));
	json_object_set_new(j, "pools", sql && !only ? front_pools(f) : json_array());
	json_object_set_new(j, "waits", front_waits(f));
	json_object_set_new(j, "queries", queries_json(f, sql, only));
	json_object_set_new(j, "ended", ended_json(f, sql, only, FRONT_ENDED_SHOWN));
	return j;
}

bool front_is_operator(struct front *f, const char *user, const json_t *groups)
{
	const struct meta_who who = { .user = user, .groups = groups };
	return meta_may(f->config.meta, &who, META_ON_SYSTEM, NULL, NULL,
	                META_MAY(OPERATE) | META_MAY(NODE));
}

/* The page is open to a client that root admits without a password, but shows neither statements nor users to one who has not signed in as who may
 * operate the system. Whoever is refused has been answered. ret_user: who signed in, for the caller to free; may be NULL. */
static enum front_who asks(struct front *f, struct http_req *r, bool must_sign_in, char **ret_user,
                           json_t **ret_groups)
{
	autofree char *user = NULL;
	struct err err = ERR_INIT;
	if (!must_sign_in && !http_req_header(r, "Authorization") &&
	    meta_password_ok(f->config.meta, "root", "") &&
	    auth_admits_without_password("root", http_req_is_own_user(r)))
		return FRONT_ANYBODY;
	int denied = front_login(f, r, &user, ret_groups, &err);
	if (denied) {
		http_answer_error(r, denied, "%s", err.msg);
		return FRONT_REFUSED;
	}
	bool all = front_is_operator(f, user, *ret_groups);
	if (ret_user)
		*ret_user = TAKE_PTR(user);
	return all ? FRONT_SIGNED_IN : FRONT_ANYBODY;
}

enum front_who front_asks(struct front *f, struct http_req *r, bool must_sign_in, char **ret_user)
{
	_cleanup_json_ json_t *groups = NULL;
	return asks(f, r, must_sign_in, ret_user, &groups);
}

void front_ui(void *arg, struct http_req *r)
{
	struct front *f = arg;
	autofree char *user = NULL;
	_cleanup_json_ json_t *groups = NULL;
	enum front_who who = asks(f, r, http_req_query(r, "login") != NULL, &user, &groups);
	if (who == FRONT_REFUSED)
		return;
	autofree char *key = front_live_key(f, r, groups, user);
	const char *only = who == FRONT_ANYBODY ? user : NULL;
	json_t *j = front_document(f, who, only);
	if (user)
		json_object_set_new(j, "user", whole_text(user));
	if (!only) /* what is pushed is the same for all */

		json_object_set_new(j, "key", json_string(key));
	http_answer_header(r, "Cache-Control", "no-store");
	front_answer(r, 200, j);
}

static bool take_profile(void *ret_text, const json_t *answer)
{
	const char *text = data_get_str(answer, "text");
	if (text)
		*(char **)ret_text = xstrdup(text);
	return text != NULL;
}

/* ?query_id=…: it names tables and holds the statement. */
void front_profile(void *arg, struct http_req *r)
{
	struct front *f = arg;
	autofree char *user = NULL;
	_cleanup_json_ json_t *groups = NULL;
	enum front_who who = asks(f, r, true, &user, &groups);
	if (who == FRONT_REFUSED)
		return;
	const char *id = http_req_query(r, "query_id");
	if (!id || !*id) {
		http_answer_error(r, 400, "query_id is missing");
		return;
	}
	const struct meta_who reader = { .user = user, .groups = groups };
	meta_rdlock(f->config.meta);
	const bool reads_all = meta_reads_every_value(f->config.meta, &reader);
	meta_rdunlock(f->config.meta);
	autofree char *text = NULL;
	_cleanup_json_ json_t *request =
		json_pack("{s:s, s:s, s:b, s:b}", "query_id", id, "user", user, "is_operator",
	                  who == FRONT_SIGNED_IN, "reads_all", reads_all);
	_cleanup_json_ json_t *own = request ? profile_answer(f->config.profiles, request) : NULL;
	if (request && !take_profile((void *)&text, own))
		meta_ask_others(f->config.meta, PROFILE_REQUEST, request, deadline_in(META_ASK_MS),
		                take_profile, (void *)&text);
	http_answer_header(r, "Cache-Control", "no-store");
	if (text)
		http_answer_json(r, 200, text);
	else
		http_answer_error(r, 404, "no profile of query %.40s is kept", id);
}

void front_ui_history(void *arg, struct http_req *r)
{
	struct front *f = arg;
	autofree char *user = NULL;
	enum front_who who = front_asks(f, r, http_req_query(r, "login") != NULL, &user);
	if (who == FRONT_REFUSED)
		return;
	json_t *ended = ended_json(f, user != NULL, who == FRONT_ANYBODY ? user : NULL,
	                           PROFILE_RETAINED_MAX);
	http_answer_header(r, "Cache-Control", "no-store");
	front_answer(r, 200,
	             json_pack("{s:o, s:o}", "samples", front_history_samples(f->history), "ended",
	                       ended));
}

#include "engine/sql/show/infoschema_audit.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/sql/result/local_time.h"
#include "engine/sql/session/audit.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/session_priv.h"
#include "engine/sql/session/warnings.h"
#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"

enum { TAIL_MIB = 16 };

struct tail {
	char *text;
	size_t len;
	bool cut; /* the file has older lines */
};

static struct tail tail_of(const char *path, size_t most)
{
	struct tail t = { 0 };
	struct stat st;
	_cleanup_(fd_closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0 || fstat(fd, &st) < 0)
		return t;
	t.cut = (size_t)st.st_size > most;
	size_t wanted = t.cut ? most : (size_t)st.st_size;
	t.text = xmalloc(wanted + 1);
	ssize_t n = pread(fd, t.text, wanted, st.st_size - (off_t)wanted);
	t.len = n < 0 ? 0 : (size_t)n;
	return t;
}

/* An earlier account may have had the same name. made is also the time of creation, in microseconds. */
static bool is_own(const json_t *line, const char *account, int64_t made)
{
	char created[CLOCK_RFC3339_MAX];
	if (!data_is(line, "AuthorizedUser", account))
		return false;
	clock_sql(made / 1000, created);
	const int64_t id = data_get_int(line, "AuthorizedUserId", 0);
	return id ? id == made : strcmp(data_text(line, "Timestamp"), created) >= 0;
}

/* In the file, a line feed and the leading comments follow the statement. */
static void remove_comment(json_t *line)
{
	const struct str text = data_str(json_object_get(line, "Stmt"));
	const size_t comment = json_string_length(json_object_get(line, "StmtComment"));
	if (comment && text.len > comment)
		json_object_set_new(line, "Stmt", json_stringn(text.p, text.len - comment - 1));
}

/* only: an account, or NULL for all. A line that was cut does not parse, and is skipped. */
static void add_lines(const struct tail *t, const char *only, int64_t made, struct sql_rows *rows)
{
	static const char *const fields[] = { "QueryId",        "Client",        "User",
		                              "AuthorizedUser", "Catalog",       "Db",
		                              "State",          "ErrorCode",     "Time",
		                              "ReturnRows",     "Stmt",          "ResourceGroup",
		                              "PendingTimeMs",  "PendingReason", "CpuCostNs",
		                              "MemCostBytes",   "StmtComment" };
	for (struct str rest = { t->text, t->len }, line;
	     rest.len && str_split(&rest, '\n', &line);) {
		_cleanup_json_ json_t *j = json_loadb(line.p, line.len, JSON_ALLOW_NUL, NULL);
		if (!json_is_object(j) || (only && !is_own(j, only, made)))
			continue;
		remove_comment(j);
		sql_rows_add_time(rows, sql_local_time_parse_utc(data_text(j, "Timestamp")));
		for (size_t i = 0; i < ARRAY_LEN(fields); i++) {
			const json_t *value = json_object_get(j, fields[i]);
			if (json_is_integer(value))
				sql_rows_addf(rows, "%lld", (long long)json_integer_value(value));
			else
				sql_rows_add(rows, json_string_value(value));
		}
	}
}

bool sql_audit_sees_all(struct sql_session *s)
{
	return sql_is_operator(s) ||
	       sql_may(s, META_ON_SYSTEM, NULL, NULL, META_MAY(AUDIT), NULL) == 0;
}

void sql_infoschema_audit_log(struct sql_session *s, struct sql_rows *rows)
{
	if (!sql_audit_path(s->server->audit)) {
		sql_warn(s, 1105, "The audit log is disabled by roost_audit_log in fe.conf");
		return;
	}
	sql_audit_flush(s->server->audit);
	size_t left = (size_t)TAIL_MIB << 20;
	const char *current = sql_audit_path(s->server->audit);
	autofree char *only =
		sql_audit_sees_all(s) ? NULL : xasprintf(META_USER, META_USER_ARG(s->user));
	VEC(struct tail) tails = { 0 };
	struct tail t = { 0 };
	do {
		autofree char *path =
			tails.n ? xasprintf("%s.%zu", current, tails.n) : xstrdup(current);
		t = tail_of(path, left);
		left -= t.len;
		vec_push(&tails, t);
	} while (!t.cut && (t.text || tails.n == 1));
	for (size_t i = tails.n; i--;) {
		add_lines(&tails.v[i], only, s->made, rows);
		free(tails.v[i].text);
	}
	vec_free(&tails);
	if (t.cut)
		sql_warn(s, 1105, "Only the last %d MiB of the audit log are shown", TAIL_MIB);
}

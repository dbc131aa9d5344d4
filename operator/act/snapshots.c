#include "operator/act/snapshots.h"

#include <errno.h>

#include "lib/data/json.h"
#include "lib/mysql/repository.h"
#include "operator/act/fe_priv.h"

#define REPOSITORY "roost_operator"
#define CONTINUOUS "roost_continuous_"

enum {
	CONNECT_MS = 10000,
	SYNC_MS = 30000,
	STATEMENT_MS = 25 * 3600 * 1000,
	STATEMENT_MAX = 64 * 1024
};
enum { DAY_S = 86400, RETENTION_DAYS = 7 };
enum { ANOTHER_JOB_RUNS = 1205, INTERRUPTED = 1317, OFFLINE = 3032, NO_WORKER = 5905 };

static char *read_secret(void *ask, const char *name, const char *key)
{
	return observe_secret(ask, name, key);
}

static int execute(struct mysqlc *sql, const char *statement, struct deadline by, struct err *err)
{
	_cleanup_mysqlc_result_ struct mysqlc_result r = { 0 };
	return mysqlc_query(sql, statement, by, &r, err);
}

/* FEs without a feature level reject these properties. The schedule still expires the snapshot through its RoostBackup. */
static const json_t *retention_for(struct mysqlc *sql, const struct act_snapshot *s)
{
	struct err ignored = ERR_INIT;
	const json_t *retention = data_get(s->spec, "retention");
	if (s->verb != ACT_BACK_UP || !retention)
		return NULL;
	int rc = execute(sql, "SHOW PROC '/feature_level'", deadline_in(SYNC_MS), &ignored);
	return rc == MYSQLC_REFUSED ? NULL : retention;
}

static void add_statement(const struct act_snapshot *s, const json_t *retention, struct buf *out)
{
	static const char *const words[][2] = {
		[ACT_BACK_UP] = { "BACKUP CLUSTER SNAPSHOT ", " TO " REPOSITORY },
		[ACT_RESTORE] = { "RESTORE CLUSTER SNAPSHOT ", " FROM " REPOSITORY },
		[ACT_EXPIRE] = { "DROP SNAPSHOT IF EXISTS ", " ON " REPOSITORY },
	};
	const char *time = data_get_str(s->spec, "pointInTime");
	(void)buf_adds(out, time ? "RESTORE CLUSTER AS OF " : words[s->verb][0]);
	(void)(time ? mysqlc_quote(out, time) : mysqlc_quote_id(out, s->name));
	(void)buf_adds(out, words[s->verb][1]);
	if (data_get(s->spec, "source")) {
		(void)buf_adds(out, " PROPERTIES ('source' = ");
		(void)mysqlc_quote(out, data_text(s->spec, "source"));
		(void)buf_addc(out, ')');
	} else if (retention) {
		(void)buf_adds(out, " PROPERTIES ('series' = ");
		(void)mysqlc_quote(out, data_text(retention, "series"));
		(void)buf_addf(out, ", 'keep' = '%lld', 'retention_second' = '%lld')",
		               (long long)data_get_int(retention, "keep", 0),
		               (long long)data_get_int(retention, "days", 0) * DAY_S);
	}
}

static void copy_cell(const struct mysqlc_result *r, size_t row, const char *column, json_t *status,
                      const char *field)
{
	const char *value = mysqlc_cell(r, row, column);
	if (value)
		json_object_set_new(status, field, data_json_string(value, "?"));
}

static int carry_out(struct mysqlc *sql, struct act_snapshot *s, struct err *err)
{
	_cleanup_mysqlc_result_ struct mysqlc_result listed = { 0 }, r = { 0 };
	_cleanup_buf_ struct buf statement = BUF_INIT(STATEMENT_MAX);
	struct deadline by = deadline_in(STATEMENT_MS);
	int rc = s->verb == ACT_BACK_UP
	                 ? mysqlc_query(sql, "SHOW SNAPSHOT ON " REPOSITORY, by, &listed, err)
	                 : 0;
	if (rc != 0)
		return rc;
	for (size_t i = 0; i < listed.n_rows; i++)
		if (str_eqs(str_of(mysqlc_cell(&listed, i, "Snapshot")), s->name))
			return 0;
	add_statement(s, retention_for(sql, s), &statement);
	rc = mysqlc_query(sql, statement.p, by, &r, err);
	s->final = rc == MYSQLC_REFUSED && r.server_errno != ANOTHER_JOB_RUNS &&
	           r.server_errno != INTERRUPTED && r.server_errno != NO_WORKER &&
	           r.server_errno != OFFLINE;
	s->reason = s->final ? "Failed" : r.server_errno == NO_WORKER ? "NoWorker" : "Interrupted";
	if (rc == 0 && r.n_rows) {
		(void)str_to_i64(str_of(mysqlc_cell(&r, 0, "Bytes")), &s->bytes);
		(void)str_to_i64(str_of(mysqlc_cell(&r, 0, "UploadedBytes")), &s->uploaded_bytes);
		copy_cell(&r, 0, "Source", s->status, "source");
		copy_cell(&r, 0, "RecoveryPoint", s->status, "recoveryPoint");
	}
	return rc;
}

static int run_once(struct mysqlc *sql, struct act_snapshot *s, const char *clause, struct err *err)
{
	struct err ignored = ERR_INIT;
	struct deadline by = deadline_in(STATEMENT_MS);
	autofree char *create = xasprintf("CREATE REPOSITORY " REPOSITORY "%s", clause);
	(void)execute(sql, "DROP REPOSITORY " REPOSITORY, by, &ignored);
	int rc = execute(sql, create, by, err);
	if (rc == 0)
		rc = carry_out(sql, s, err);
	(void)execute(sql, "DROP REPOSITORY " REPOSITORY, by, &ignored);
	return rc;
}

static int drop_outdated(struct mysqlc *sql, const struct mysqlc_result *listed, const char *wanted,
                         struct err *err)
{
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < listed->n_rows; i++) {
		struct str name = str_of(mysqlc_cell(listed, i, "RepoName"));
		_cleanup_buf_ struct buf drop = BUF_INIT(STATEMENT_MAX);
		(void)buf_adds(&drop, "DROP REPOSITORY ");
		if (str_starts(name, CONTINUOUS) && !str_eqs(name, wanted) &&
		    mysqlc_quote_id(&drop, name.p) == 0)
			rc = execute(sql, drop.p, deadline_in(SYNC_MS), err);
	}
	return rc;
}

/* The repository is named after its definition, so a changed location or Secret replaces it, but only once the new one is readable. */
static int keep_continuous(struct mysqlc *sql, struct act_snapshot *s, const char *clause,
                           struct err *err)
{
	_cleanup_mysqlc_result_ struct mysqlc_result listed = { 0 }, ranges = { 0 };
	struct deadline by = deadline_in(SYNC_MS);
	int rc = mysqlc_query(sql, "SHOW REPOSITORIES", by, &listed, err);
	if (rc != 0 || !clause)
		return rc != 0 ? rc : drop_outdated(sql, &listed, "", err);
	autofree char *name = xasprintf(CONTINUOUS "%08x", (unsigned)str_hash(str_of(clause), 0));
	autofree char *create = xasprintf("CREATE REPOSITORY %s%s", name, clause);
	autofree char *show = xasprintf("SHOW RECOVERY POINTS ON %s", name);
	autofree char *alter = xasprintf(
		"ALTER REPOSITORY %s SET ('continuous' = 'true', 'retention_second' = '%lld')",
		name, (long long)data_get_int(s->spec, "retentionDays", RETENTION_DAYS) * DAY_S);
	size_t row = 0;
	while (row < listed.n_rows && !str_eqs(str_of(mysqlc_cell(&listed, row, "RepoName")), name))
		row++;
	if ((row == listed.n_rows && execute(sql, create, by, err) != 0) ||
	    drop_outdated(sql, &listed, name, err) != 0)
		return -EIO;
	s->reason = "ContinuousBackupFails";
	if (execute(sql, alter, by, err) != 0 || mysqlc_query(sql, show, by, &ranges, err) != 0)
		return -EIO;
	for (size_t i = 0; i < ranges.n_rows; i++) {
		if (!str_eqs(str_of(mysqlc_cell(&ranges, i, "IsThisCluster")), "true"))
			continue;
		copy_cell(&ranges, i, "Source", s->status, "source");
		copy_cell(&ranges, i, "Earliest", s->status, "earliest");
		copy_cell(&ranges, i, "Latest", s->status, "latest");
	}
	const char *failure = row < listed.n_rows ? mysqlc_cell(&listed, row, "ErrMsg") : NULL;
	return failure && *failure ? err_set(err, -EIO, "%s", failure) : 0;
}

bool act_lists_databases(const struct mysqlc_result *shown)
{
	static const char *const system[] = { "information_schema", "_statistics_", "sys" };
	size_t own = shown->n_rows;
	for (size_t i = 0; i < shown->n_rows; i++)
		for (size_t k = 0; k < ARRAY_LEN(system); k++)
			own -= str_eqs(str_of(mysqlc_cell(shown, i, "Database")), system[k]);
	return own > 0;
}

static int check_has_databases(struct mysqlc *sql, struct act_snapshot *s, struct err *err)
{
	_cleanup_mysqlc_result_ struct mysqlc_result r = { 0 };
	if (mysqlc_query(sql, "SHOW DATABASES", deadline_in(CONNECT_MS), &r, err) != 0)
		return -EIO;
	if (act_lists_databases(&r))
		return 0;
	s->reason = "ClusterUnavailable";
	return err_set(err, -EAGAIN,
	               "a RoostRestore of the cluster has not completed, and the cluster is empty");
}

static bool may_write(void *arg)
{
	const struct act_snapshot *s = arg;
	return !s->should_stop(s->arg);
}

int act_snapshot_run(struct kube_client *kube, struct act_snapshot *s, struct err *err)
{
	const struct act_fe_config config = { .may_write = may_write, .arg = s };
	_cleanup_json_ json_t *answer = json_object();
	_cleanup_(mysqlc_closep) struct mysqlc *sql = NULL;
	_cleanup_buf_ struct buf clause = BUF_INIT(STATEMENT_MAX);
	struct ask a = { .kube = kube,
		         .target = s->target,
		         .config = &config,
		         .by = deadline_in(CONNECT_MS),
		         .answer = answer };
	s->reason = "SecretMissing";
	if (s->repository &&
	    mysqlc_repository_clause(s->repository, read_secret, &a, &clause, err) < 0)
		return err->code;
	s->reason = "ClusterUnreachable";
	if (act_open_root(&a, &sql, err) != 0)
		return -ENOTCONN;
	mysqlc_stop_when(sql, s->should_stop, s->arg);
	if (s->skip_empty && check_has_databases(sql, s, err) < 0)
		return err->code;
	s->reason = "RepositoryUnreachable";
	int rc = s->verb == ACT_CONTINUE ? keep_continuous(sql, s, clause.p, err)
	                                 : run_once(sql, s, clause.p, err);
	return rc == 0 ? 0 : -EIO;
}

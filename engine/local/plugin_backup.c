/* `kubectl roost backup`, `backups` and `restore`. */
#include <errno.h>

#include "engine/local/plugin.h"
#include "lib/base/fd.h"
#include "lib/data/base64.h"
#include "lib/mysql/repository.h"

enum { POLL_MS = 1000, PICKUP_MS = 60000, LIST_MS = 120000 };

/* A location that a schedule has gets its endpoint and credentials. Without one, the continuous schedule is preferred. */
static int find_repository(const struct local_plugin *p, const char *location, json_t **ret,
                           struct err *err)
{
	_cleanup_json_ json_t *schedules = NULL;
	json_t *found = NULL;
	if (local_kubectl_get(p, "roostscheduledbackups", NULL, &schedules, err) < 0 && !location)
		return err->code;
	DATA_EACH(one, data_get(schedules, "items"))
		if ((location ? data_is(one, "spec.repository.location", location)
		              : data_is(one, "spec.cluster", p->name)) &&
		    (!found || data_get_bool(one, "spec.continuous", false)))
			found = data_get(one, "spec.repository");
	if (!found && !location)
		return err_set(err, -ENOENT,
		               "cluster %s has no RoostScheduledBackup; specify an s3:// location",
		               p->name);
	*ret = found ? json_incref(found)
	             : json_pack("{s:o}", "location", data_json_string(location, "?"));
	return 0;
}

/* A restore is usually submitted while its new cluster starts, and runs later even if the command gives up. */
static bool awaits_cluster(const json_t *resource)
{
	static const char *const reasons[] = { "ClusterUnavailable", "ClusterUnreachable",
		                               "NoWorker", "Interrupted" };
	for (size_t i = 0; i < ARRAY_LEN(reasons); i++)
		if (data_is(resource, "status.conditions.0.reason", reasons[i]))
			return data_is(resource, "kind", "RoostRestore");
	return false;
}

static int await_completion(const struct local_plugin *p, const char *name, json_t **ret_status,
                            struct err *err)
{
	autofree char *shown = NULL;
	for (struct deadline pickup = deadline_in(PICKUP_MS);; clock_sleep_ms(POLL_MS)) {
		_cleanup_json_ json_t *resource = NULL;
		if (local_kubectl_get(p, name, NULL, &resource, err) < 0)
			return err->code;
		json_t *status = data_get(resource, "status");
		if (data_is(status, "phase", "Completed")) {
			*ret_status = json_incref(status);
			return 0;
		}
		const char *message = data_text(status, "conditions.0.message");
		if (awaits_cluster(resource)) {
			if (!str_eqs(str_of(shown), message))
				fprintf(stderr, "Waiting: %s. To cancel, delete %s.\n", message,
				        name);
			free(shown);
			shown = xstrdup(message);
			continue;
		}
		if (data_is(status, "phase", "Pending"))
			return err_set(err, -EIO,
			               "%s is Pending, and is retried until you delete it: %s",
			               name, message);
		/* The CRD's default status has no phase. */
		bool started = data_get(status, "phase") != NULL;
		if (started && !data_is(status, "phase", "Running"))
			return err_set(err, -EIO, "%s is %s: %s", name, data_text(status, "phase"),
			               message);
		if (!started && deadline_passed(pickup))
			return err_set(
				err, -ETIMEDOUT,
				"%s has not started: another backup is running, or the "
				"operator lacks --backups; it stays queued until you delete it",
				name);
	}
}

/* Completes the spec (stolen), creates the resource and waits for it. */
static int submit(const struct local_plugin *p, const char *kind, const char *location,
                  json_t *spec, json_t **ret_status, struct err *err)
{
	_cleanup_buf_ struct buf created = BUF_INIT(LOCAL_OUTPUT_MAX);
	_cleanup_json_ json_t *repository = NULL;
	_cleanup_json_ json_t *resource =
		json_pack("{s:s, s:s, s:{s:s+}, s:o}", "apiVersion", "roost.io/v1", "kind", kind,
	                  "metadata", "generateName", p->name, "-", "spec", spec);
	if (!resource)
		return err_set(err, -EINVAL, "an argument is not valid UTF-8");
	if (find_repository(p, location, &repository, err) < 0)
		return err->code;
	json_object_update_new(
		spec, json_pack("{s:s, s:O}", "cluster", p->name, "repository", repository));
	autofree char *text = data_json_text(resource);
	if (local_kubectl(p, LOCAL_ARGS("create", "-o=name", "-f=-"), text, &created, err) < 0)
		return err->code;
	autofree char *name = str_dup(str_trim(buf_str(&created)));
	printf("%s created\n", name);
	return await_completion(p, name, ret_status, err);
}

int local_plugin_backup(struct local_plugin *p, const char *location, struct err *err)
{
	_cleanup_json_ json_t *status = NULL;
	if (submit(p, "RoostBackup", location, json_object(), &status, err) < 0)
		return err->code;
	printf("Snapshot %s: uploaded %lld of %lld bytes\n", data_text(status, "snapshot"),
	       (long long)data_get_int(status, "uploadedBytes", 0),
	       (long long)data_get_int(status, "bytes", 0));
	return 0;
}

int local_plugin_restore(struct local_plugin *p, char **args, struct err *err)
{
	_cleanup_json_ json_t *status = NULL;
	const char *what = *args, *location = NULL, *source = NULL;
	while (*++args) {
		if (str_starts(str_of(*args), "--source="))
			source = *args + strlen("--source=");
		else if (!location && **args != '-')
			location = *args;
		else
			return err_set(err, -EINVAL, "unexpected argument '%.100s'", *args);
	}
	bool is_time = strcmp(what, "latest") == 0 || strchr(what, ':');
	if (submit(p, "RoostRestore", location,
	           json_pack("{s:s, s:s*}", is_time ? "pointInTime" : "snapshot", what, "source",
	                     source),
	           &status, err) < 0)
		return err->code;
	printf("Restored %s. Load jobs and tasks are paused.\n",
	       data_text(status, is_time ? "recoveryPoint" : "snapshot"));
	return 0;
}

static char *read_secret(void *plugin, const char *name, const char *key)
{
	_cleanup_json_ json_t *secret = NULL;
	_cleanup_buf_ struct buf value = BUF_INIT(LOCAL_OUTPUT_MAX);
	if (local_kubectl_get(plugin, "secret", name, &secret, &(struct err)ERR_INIT) == 0)
		(void)data_base64_decode(data_str(json_object_get(data_get(secret, "data"), key)),
		                         &value);
	return value.len ? buf_take(&value) : NULL;
}

/* Runs a statement that ends with its operand, and prints the columns, if any. */
static int run(struct mysqlc *sql, const char *words, const char *operand,
               const char *const *columns, struct err *err)
{
	_cleanup_mysqlc_result_ struct mysqlc_result r = { 0 };
	autofree char *statement = xasprintf("%s %s", words, operand);
	if (mysqlc_query(sql, statement, deadline_in(LIST_MS), &r, err) != 0)
		return -EIO;
	if (columns && r.n_rows)
		local_plugin_table(&r, columns, stdout);
	else if (columns)
		printf("  none\n");
	return 0;
}

/* The FE reads the repository, so this also works after the resources were lost. */
int local_plugin_backups(struct local_plugin *p, const char *location, struct err *err)
{
	_cleanup_json_ json_t *repository = NULL;
	_cleanup_(mysqlc_closep) struct mysqlc *sql = NULL;
	_cleanup_buf_ struct buf definition = BUF_INIT(LOCAL_OUTPUT_MAX);
	char id[9];
	fd_random_hex(id, sizeof(id) / 2);
	autofree char *name = xasprintf("roost_listing_%s", id);
	(void)buf_adds(&definition, name);
	if (find_repository(p, location, &repository, err) < 0 ||
	    mysqlc_repository_clause(repository, read_secret, p, &definition, err) < 0 ||
	    local_plugin_password(p, err) < 0 || local_plugin_connect(p, &sql, err) < 0 ||
	    run(sql, "CREATE READ ONLY REPOSITORY", definition.p, NULL, err) < 0)
		return -EIO;
	printf("Snapshots\n");
	int rc = run(sql, "SHOW SNAPSHOT ON", name, LOCAL_ARGS("Snapshot", "Timestamp"), err);
	if (rc == 0) {
		printf("\nRecovery points\n");
		rc = run(sql, "SHOW RECOVERY POINTS ON", name,
		         LOCAL_ARGS("Source", "Earliest", "Latest", "IsThisCluster"), err);
	}
	(void)run(sql, "DROP REPOSITORY", name, NULL, &(struct err)ERR_INIT);
	return rc;
}

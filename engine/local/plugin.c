#include "engine/local/plugin.h"

#include <errno.h>

#include "lib/base/clock.h"

enum { POLL_MS = 1000, PICKUP_MS = 60000 };

static int usage(FILE *to)
{
	(void)fputs(
		"usage: kubectl roost COMMAND [-n NAMESPACE] [--context NAME] [--kubeconfig "
		"FILE]\n\n"
		"Commands:\n"
		"  status CLUSTER                 nodes, replicas, queue and scaling decisions\n"
		"  sql CLUSTER [OPTION]...        'roost sql' through a port-forward\n"
		"  load CLUSTER FILE... DB.TABLE  'roost load' through a port-forward\n"
		"  backup CLUSTER [S3_LOCATION]   take a backup and wait for it\n"
		"  report CLUSTER DIR             write a support bundle without secrets\n"
		"  convert-values FILE            convert a kube-starrocks values file\n",
		to);
	return to == stdout ? 0 : LOCAL_EXIT_USAGE;
}

/* Moves kubectl's own flags out of argv; returns how many arguments remain. */
static int take_flags(struct local_plugin *p, int argc, char **argv)
{
	static const char *const flags[] = { "-n", "--namespace", "--context", "--kubeconfig" };
	int kept = 0;
	for (int i = 0; i < argc; i++) {
		struct str name = { argv[i], strcspn(argv[i], "=") };
		bool found = false, separate = !argv[i][name.len];
		for (size_t k = 0; k < ARRAY_LEN(flags); k++)
			found |= str_eqs(name, flags[k]);
		if (!found || (separate && i + 1 == argc)) {
			argv[kept++] = argv[i];
			continue;
		}
		vec_push(&p->flags, argv[i]);
		if (separate)
			vec_push(&p->flags, argv[++i]);
	}
	argv[kept] = NULL;
	return kept;
}

static bool has_own_login(char **argv)
{
	for (; *argv; argv++)
		if (str_starts(str_of(*argv), "-u") || str_starts(str_of(*argv), "--user") ||
		    strcmp(*argv, "-p") == 0 || strcmp(*argv, "--password") == 0)
			return true;
	return false;
}

/* Returns the exit status. argv: the program, the command, the cluster, then the client's arguments. */
static int run_client(struct local_plugin *p, int argc, char **argv, struct err *err)
{
	bool load = strcmp(argv[1], "load") == 0;
	int port = 0, http_port = 0;
	if ((!has_own_login(argv) && local_plugin_password(p, err) < 0) ||
	    local_kubectl_forward(p, "fe", "query", &port, err) < 0 ||
	    (load && local_kubectl_forward(p, "fe", "http", &http_port, err) < 0))
		return local_fail(argv[1], err, LOCAL_EXIT_CONNECTION);
	autofree char *sql = xasprintf("--port=%d", port),
		      *http = xasprintf("--http-port=%d", http_port);
	argv[2] = sql;
	if (!load)
		return local_sql_main(argc - 1, argv + 1);
	argv[1] = http;
	return local_load_main(argc, argv);
}

static int scheduled_repository(const struct local_plugin *p, json_t **ret, struct err *err)
{
	_cleanup_json_ json_t *schedules = NULL;
	int rc = local_kubectl_get(p, "roostscheduledbackups", NULL, &schedules, err);
	DATA_EACH(one, data_get(schedules, "items"))
		if (!*ret && data_is(one, "spec.cluster", p->name))
			*ret = json_incref(data_get(one, "spec.repository"));
	return rc < 0 || *ret ? rc
	                      : err_set(err, -ENOENT,
	                                "cluster %s has no RoostScheduledBackup; specify an s3:// "
	                                "location",
	                                p->name);
}

static int await_backup(const struct local_plugin *p, const char *name, struct err *err)
{
	for (struct deadline pickup = deadline_in(PICKUP_MS);; clock_sleep_ms(POLL_MS)) {
		_cleanup_json_ json_t *backup = NULL;
		if (local_kubectl_get(p, name, NULL, &backup, err) < 0)
			return err->code;
		const json_t *status = data_get(backup, "status");
		if (data_is(status, "phase", "Completed")) {
			printf("Snapshot %s: uploaded %lld of %lld bytes\n",
			       data_text(status, "snapshot"),
			       (long long)data_get_int(status, "uploadedBytes", 0),
			       (long long)data_get_int(status, "bytes", 0));
			return 0;
		}
		if (status && !data_is(status, "phase", "Running"))
			return err_set(err, -EIO, "%s is %s: %s", name, data_text(status, "phase"),
			               data_text(status, "conditions.0.message"));
		if (!status && deadline_passed(pickup))
			return err_set(err, -ETIMEDOUT,
			               "%s has not started: another backup is running, or the "
			               "operator lacks --backups",
			               name);
	}
}

static int back_up(const struct local_plugin *p, const char *location, struct err *err)
{
	_cleanup_buf_ struct buf created = BUF_INIT(LOCAL_OUTPUT_MAX);
	_cleanup_json_ json_t *repository =
		location ? json_pack("{s:o}", "location", data_json_string(location, "?")) : NULL;
	if (!repository && scheduled_repository(p, &repository, err) < 0)
		return err->code;
	_cleanup_json_ json_t *backup =
		json_pack("{s:s, s:s, s:{s:s+}, s:{s:s, s:O}}", "apiVersion", "roost.io/v1", "kind",
	                  "RoostBackup", "metadata", "generateName", p->name, "-", "spec",
	                  "cluster", p->name, "repository", repository);
	autofree char *text = data_json_text(backup);
	if (local_kubectl(p, LOCAL_ARGS("create", "-o=name", "-f=-"), text, &created, err) < 0)
		return err->code;
	autofree char *name = str_dup(str_trim(buf_str(&created)));
	printf("%s created\n", name);
	return await_backup(p, name, err);
}

int local_plugin_main(int argc, char **argv)
{
	_cleanup_(local_plugin_clear) struct local_plugin p = { 0 };
	struct err err = ERR_INIT;
	argc = take_flags(&p, argc, argv);
	if (argc < 3 || *argv[2] == '-')
		return usage(strcmp(argv[argc - 1], "--help") == 0 ? stdout : stderr);
	struct str command = str_of(argv[1]);
	bool client = str_eqs(command, "sql") || str_eqs(command, "load"),
	     status = str_eqs(command, "status") && argc == 3,
	     report = str_eqs(command, "report") && argc == 4,
	     backup = str_eqs(command, "backup") && argc <= 4;
	if (str_eqs(command, "convert-values") && argc == 3)
		return local_convert_values(argv[2], &err) < 0
		               ? local_fail(command.p, &err, EXIT_FAILURE)
		               : 0;
	if (!client && !status && !report && !backup)
		return usage(stderr);
	p.name = argv[2];
	if (local_kubectl_get(&p, "starrocksclusters", p.name, &p.cluster, &err) < 0)
		return local_fail(command.p, &err, LOCAL_EXIT_CONNECTION);
	if (client)
		return run_client(&p, argc, argv, &err);
	int rc = status   ? local_plugin_status(&p, stdout, &err)
	         : report ? local_plugin_report(&p, argv[3], &err)
	                  : back_up(&p, argv[3], &err);
	return rc < 0 ? local_fail(command.p, &err, EXIT_FAILURE) : 0;
}

#include "engine/local/plugin.h"

static int usage(FILE *to)
{
	(void)fputs(
		"usage: kubectl roost COMMAND [-n NAMESPACE] [--context NAME] [--kubeconfig "
		"FILE]\n\n"
		"Commands:\n"
		"  status CLUSTER                 nodes, replicas, queue and scaling decisions\n"
		"  forecast CLUSTER|warehouse/NAME\n"
		"                                 planned CNs and past node hours, with reasons\n"
		"  sql CLUSTER [OPTION]...        'roost sql' through a port-forward\n"
		"  load CLUSTER FILE... DB.TABLE  'roost load' through a port-forward\n"
		"  backup CLUSTER [S3_LOCATION]   take a backup and wait for it\n"
		"  backups CLUSTER [S3_LOCATION]  list recovery points and snapshots\n"
		"  restore CLUSTER latest|TIME|SNAPSHOT [S3_LOCATION] [--source=ID]\n"
		"                                 fill an empty cluster and wait for it\n"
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
	     forecast = str_eqs(command, "forecast") && argc == 3,
	     report = str_eqs(command, "report") && argc == 4,
	     backup = str_eqs(command, "backup") && argc <= 4,
	     list = str_eqs(command, "backups") && argc <= 4,
	     restore = str_eqs(command, "restore") && argc >= 4;
	if (str_eqs(command, "convert-values") && argc == 3)
		return local_convert_values(argv[2], &err) < 0
		               ? local_fail(command.p, &err, EXIT_FAILURE)
		               : 0;
	if (!client && !status && !forecast && !report && !backup && !list && !restore)
		return usage(stderr);
	const bool warehouse = forecast && str_starts(str_of(argv[2]), "warehouse/");
	p.name = argv[2] + (warehouse ? strlen("warehouse/") : 0);
	if (local_kubectl_get(&p, warehouse ? "starrockswarehouses" : "starrocksclusters", p.name,
	                      &p.cluster, &err) < 0)
		return local_fail(command.p, &err, LOCAL_EXIT_CONNECTION);
	if (client)
		return run_client(&p, argc, argv, &err);
	int rc = status     ? local_plugin_status(&p, stdout, &err)
	         : forecast ? local_plugin_forecast(&p, warehouse, stdout, &err)
	         : report   ? local_plugin_report(&p, argv[3], &err)
	         : list     ? local_plugin_backups(&p, argv[3], &err)
	         : restore  ? local_plugin_restore(&p, argv + 3, &err)
	                    : local_plugin_backup(&p, argv[3], &err);
	return rc < 0 ? local_fail(command.p, &err, EXIT_FAILURE) : 0;
}

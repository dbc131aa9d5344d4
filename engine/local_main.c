/* roost: the command-line tool. `roost local` runs the engine in a directory; `roost load` and `roost sql` are clients. */
#include <getopt.h>
#include <locale.h>
#include <stdio.h>
#include <string.h>

#include "engine/local/client.h"
#include "engine/local/local.h"
#include "engine/local/plugin.h"
#include "lib/base/clock.h"
#include "lib/base/mem.h"
#include "lib/base/str.h"
#include "lib/base/version.h"

static int usage(FILE *to)
{
	(void)fprintf(to,
	              "usage: roost local [--nodes N] [--port N] [--stop] DIR\n"
	              "  or:  roost load [OPTION]... FILE... DB.TABLE\n"
	              "  or:  roost sql [OPTION]... [FILE]...\n"
	              "  or:  roost status [OPTION]...\n\n"
	              "'roost local' runs the engine on this machine, with its data in DIR. It\n"
	              "reads the root password from MYSQL_PWD. 'roost load' loads files,\n"
	              "'roost sql' runs statements, and 'roost status' shows the nodes and\n"
	              "queries; each has its own --help.\n\n"
	              "Options:\n"
	              "  --nodes N  the number of compute nodes, 0 to %d (initially 1)\n"
	              "  --port N   the MySQL port, %d to %d (initially %d); the other\n"
	              "             ports move with it\n"
	              "  --stop     stop the engine and keep its data\n"
	              "  --version  print the version\n",
	              LOCAL_CN_MAX, LOCAL_PORT_LEAST, LOCAL_PORT_MOST, LOCAL_PORT);
	return to == stdout ? 0 : LOCAL_EXIT_USAGE;
}

static int fail(const char *text)
{
	(void)fprintf(stderr, "roost local: %s\n", text);
	return EXIT_FAILURE;
}

static int stop(const char *dir)
{
	struct err err = ERR_INIT;
	size_t ended = 0;
	if (local_stop(dir, &ended, &err) < 0)
		return fail(err.msg);
	(void)printf("%zu processes ended\n", ended);
	return 0;
}

static int start(const struct local_ask *ask)
{
	struct err err = ERR_INIT;
	struct local_up up = { 0 };
	int64_t began = clock_mono_ms();
	if (local_start(ask, &up, &err) < 0)
		return fail(err.msg);
	(void)printf("ready after %.1f s: frontend, backend, %d compute node%s; %zu processes "
	             "started\n  roost load --port %d FILE DB.TABLE\n  roost sql --port %d\n  "
	             "mysql -h 127.0.0.1 -P %d -u root\n  http://127.0.0.1:%d/\nlogs: %s/log; to "
	             "stop: roost local --stop DIR\n",
	             (double)(clock_mono_ms() - began) / 1000, up.compute_nodes,
	             up.compute_nodes == 1 ? "" : "s", up.started, up.sql_port, up.sql_port,
	             up.sql_port, up.http_port, up.dir);
	free(up.dir);
	return 0;
}

/* A whole number of the range, or -1 and a line that names it. */
static int number(const char *option, const char *text, int least, int most)
{
	int64_t n = 0;
	if (str_to_i64(str_of(text), &n) == 0 && n >= least && n <= most)
		return (int)n;
	(void)fprintf(stderr, "roost local: --%s %s: a number from %d to %d is wanted\n", option,
	              text, least, most);
	return -1;
}

static int unknown_command(const char *name)
{
	(void)fprintf(stderr, "roost: unknown command '%s'; %s\n\n", name,
	              strcmp(name, "start") == 0  ? "use 'roost local DIR'"
	              : strcmp(name, "stop") == 0 ? "use 'roost local --stop DIR'"
	                                          : "the commands are local, load, sql and status");
	return usage(stderr);
}

static int run_local(int argc, char **argv)
{
	static const struct option options[] = {
		{ "nodes", required_argument, NULL, 'n' }, { "port", required_argument, NULL, 'p' },
		{ "stop", no_argument, NULL, 's' },        { "version", no_argument, NULL, 'v' },
		{ "help", no_argument, NULL, 'h' },        { 0 },
	};
	struct local_ask ask = { .compute_nodes = -1 };
	bool stops = false;
	for (int o = getopt_long(argc, argv, "", options, NULL); o != -1;
	     o = getopt_long(argc, argv, "", options, NULL)) {
		if (o == 'v')
			return printf("roost %s\n", ROOST_VERSION) < 0;
		if (o == 'h' || o == '?')
			return usage(o == 'h' ? stdout : stderr);
		if (o == 's')
			stops = true;
		if (o == 'n')
			ask.compute_nodes = number("nodes", optarg, 0, LOCAL_CN_MAX);
		if (o == 'p')
			ask.port = number("port", optarg, LOCAL_PORT_LEAST, LOCAL_PORT_MOST);
		if ((o == 'n' && ask.compute_nodes < 0) || ask.port < 0)
			return LOCAL_EXIT_USAGE;
	}
	if (argc - optind != 2 || strcmp(argv[optind], "local") != 0 || !*argv[optind + 1])
		return usage(stderr);
	ask.dir = argv[optind + 1];
	return stops ? stop(ask.dir) : start(&ask);
}

int main(int argc, char **argv)
{
	(void)setlocale(LC_CTYPE, "C.UTF-8"); /* statements and results are always UTF-8 */
	if (str_ends(str_of(argv[0]), "kubectl-roost"))
		return local_plugin_main(argc, argv);
	if (argc > 1 && strcmp(argv[1], "load") == 0)
		return local_load_main(argc - 1, argv + 1);
	if (argc > 1 && strcmp(argv[1], "sql") == 0)
		return local_sql_main(argc - 1, argv + 1);
	if (argc > 1 && strcmp(argv[1], "status") == 0)
		return local_status_main(argc - 1, argv + 1);
	if (argc > 1 && *argv[1] != '-' && strcmp(argv[1], "local") != 0)
		return unknown_command(argv[1]);
	return run_local(argc, argv);
}

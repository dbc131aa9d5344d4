/* `roost status`: whether a cluster answers, which nodes are alive, and how many queries run and wait. */
#include <errno.h>

#include "engine/local/output.h"

enum { ACCESS_DENIED = 5203 };

static const char help[] = "Usage: roost status [OPTION]...\n"
			   "Show a cluster's nodes and queries. Fails if a node is down.\n\n"
			   "Options:\n" LOCAL_CLIENT_HELP;

static const char *cell(MYSQL_RES *result, MYSQL_ROW row, const char *column)
{
	for (unsigned i = 0; i < mysql_num_fields(result); i++)
		if (row[i] && strcmp(mysql_fetch_field_direct(result, i)->name, column) == 0)
			return row[i];
	return "";
}

/* Returns false if a node is down or the statement fails. */
static bool print_nodes(MYSQL *m, const char *title, const char *statement, const char *port)
{
	_cleanup_(mysql_free_resultp) MYSQL_RES *result =
		mysql_query(m, statement) ? NULL : mysql_use_result(m);
	_cleanup_buf_ struct buf down = BUF_INIT(1 << 20);
	size_t all = 0, alive = 0;
	for (MYSQL_ROW row; result && (row = mysql_fetch_row(result)); all++) {
		if (strcmp(cell(result, row, "Alive"), "true") == 0)
			alive++;
		else
			(void)buf_addf(&down, "  %s:%s is down. %s\n", cell(result, row, "IP"),
			               cell(result, row, port), cell(result, row, "ErrMsg"));
	}
	const bool denied = mysql_errno(m) == ACCESS_DENIED;
	autofree char *text =
		mysql_errno(m)
			? xasprintf("%s: %s\n", title,
	                            denied ? "not shown without the OPERATE privilege"
	                                   : mysql_error(m))
			: xasprintf("%s: %zu of %zu alive\n%s", title, alive, all, buf_cstr(&down));
	(void)local_print_text(str_of(text), true, stdout);
	return denied || (!mysql_errno(m) && alive == all);
}

int local_status_main(int argc, char **argv)
{
	static const struct option options[] = { LOCAL_CLIENT_OPTIONS, { 0 } };
	struct local_server server = local_server_defaults();
	struct err err = ERR_INIT;
	for (int o;
	     !err.code && (o = getopt_long(argc, argv, LOCAL_CLIENT_SHORT, options, NULL)) != -1;) {
		if (o == 'H')
			return fputs(help, stdout) < 0;
		(void)local_client_option(&server, o, optarg, &err);
	}
	if (!err.code && optind < argc)
		(void)err_set(&err, -EINVAL,
		              "unexpected argument '%s'; select the cluster with --host and --port",
		              argv[optind]);
	if (err.code || local_ask_password(&server, &err) < 0)
		return local_fail("status", &err, LOCAL_EXIT_USAGE);
	_cleanup_(mysql_closep) MYSQL *m = NULL;
	if (local_connect(&server, NULL, LOCAL_REQUEST_S, &m, &err) < 0)
		return local_fail("status", &err, LOCAL_EXIT_CONNECTION);
	(void)printf("Connected to %s:%d as %s\n", server.host, server.port, server.user);
	bool healthy = print_nodes(m, "FEs", "SHOW FRONTENDS", "QueryPort");
	healthy &= print_nodes(m, "BEs", "SHOW BACKENDS", "HeartbeatPort");
	healthy &= print_nodes(m, "CNs", "SHOW COMPUTE NODES", "HeartbeatPort");
	_cleanup_json_ json_t *queries = NULL;
	if (local_query(m, "SHOW QUERY PROGRESS", &queries, &err) < 0)
		return local_fail("status", &err, EXIT_FAILURE);
	size_t queued = 0;
	DATA_EACH(query, queries)
		queued += data_is(query, "2", "Queued");
	(void)printf("Queries: %zu running, %zu queued\n", json_array_size(queries) - queued,
	             queued);
	return healthy ? 0 : EXIT_FAILURE;
}

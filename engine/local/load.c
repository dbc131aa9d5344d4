/* `roost load`: the command line of engine/import. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include "engine/import/import.h"
#include "engine/local/client.h"
#include "engine/local/output.h"
#include "lib/base/clock.h"
#include "lib/base/fd.h"

enum { REFRESH_MS = 200, HTTP_PORT_DISTANCE = 1000, HELP = 1, REPLACE_S = 4 * 3600 };

static const char help[] =
	"Usage: roost load [OPTION]... FILE... DB.TABLE\n"
	"Load CSV, TSV, JSON, Parquet or .xlsx files into a table.\n\n"
	"The format and the column types are detected, and the database and table are\n"
	"created if necessary. Either all rows are loaded or none. A FILE may be\n"
	"compressed with gzip, zstd, bzip2 or lz4; - is standard input.\n\n"
	"Options:\n"
	"      --dry-run         print the inferred schema without connecting\n"
	"      --replace         replace the table's rows, and widen columns if needed\n"
	"      --widen           widen columns that cannot hold a value exactly\n"
	"      --round           round or truncate such values to fit instead\n"
	"      --types A=T,B=T   the types of these columns in a new table\n"
	"      --sheet NAME      the sheet of an Excel workbook\n"
	"      --encoding NAME   the encoding if not UTF-8, such as windows-1252\n"
	"      --separator CHAR  the field separator, or 'tab'\n"
	"      --quote STYLE     'double' (default), or 'none' if quotes are plain text\n"
	"      --escape STYLE    'none' (default), or 'backslash' for \\\", \\t and \\n\n"
	"      --ragged          accept rows of unequal length; missing fields are NULL\n"
	"      --skip N          the number of title rows before the header\n"
	"      --header N        the number of header rows; 0 if there is none\n"
	"      --totals ACTION   'skip' or 'keep' totals, subtotals and a footer;\n"
	"                        'force' also skips totals that do not add up\n"
	"      --omit N,N        omit these rows of the file, by number\n"
	"      --accept A,B      load despite doubts about 'rows', 'empty' values,\n"
	"                        'missing-columns', 'repeated-keys' or a 'repeated-file'\n"
	"      --decimal MARK    'point' (1,234.5) or 'comma' (1.234,5)\n"
	"      --date-order ORD  'dmy', 'mdy' or 'ymd', for dates such as 03/04/2025\n"
	"      --strings A,B     load these columns as strings\n"
	"      --http-port N     the Stream Load port (default: the FE's HTTP "
	"port)\n" LOCAL_CLIENT_HELP;

struct command {
	struct local_server server;
	struct import_job job;
	MYSQL *mysql;
	int64_t shown_ms;
	char *lists[IMPORT_OPTIONS]; /* the joined values of repeated options */
};

static int run_sql(void *arg, const char *statement, json_t **ret_rows, struct err *err)
{
	return local_query(((struct command *)arg)->mysql, statement, ret_rows, err);
}

static void report(void *arg, const char *text)
{
	(void)arg;
	local_status("");
	(void)local_print_text(str_of(text), true, stdout);
	(void)fflush(stdout);
}

static bool show_progress(void *arg, const char *phase, int64_t bytes, int64_t total)
{
	struct command *c = arg;
	if (clock_mono_ms() - c->shown_ms >= REFRESH_MS) {
		autofree char *text =
			total ? xasprintf("%s: %.1f of %.1f MB (%d%%)", phase, (double)bytes / 1e6,
		                          (double)total / 1e6, (int)(100 * bytes / total))
			      : xasprintf("%s: %.1f MB", phase, (double)bytes / 1e6);
		local_status(text);
		c->shown_ms = clock_mono_ms();
	}
	return !local_interrupts;
}

/* Without the privilege for SHOW FRONTENDS, or behind a port mapping, assumes the distance between the default ports. */
static int find_http_port(const struct command *c)
{
	_cleanup_(mysql_free_resultp) MYSQL_RES *result =
		mysql_query(c->mysql, "SHOW FRONTENDS") ? NULL : mysql_use_result(c->mysql);
	for (MYSQL_ROW row; result && (row = mysql_fetch_row(result));) {
		int query = 0, http = 0;
		for (unsigned i = 0; i < mysql_num_fields(result); i++) {
			const char *name = mysql_fetch_field_direct(result, i)->name;
			if (row[i] &&
			    (strcmp(name, "QueryPort") == 0 || strcmp(name, "HttpPort") == 0))
				(void)local_parse_port(row[i], *name == 'Q' ? &query : &http, NULL);
		}
		if (query == c->server.port && http)
			return http;
	}
	return c->server.port - HTTP_PORT_DISTANCE;
}

/* Each problem names its own --strings or --types, so a command can have several. */
static const char *join_list(char **list, const char *name, const char *value)
{
	if (strcmp(name, "strings") != 0 && strcmp(name, "types") != 0 && strcmp(name, "omit") != 0)
		return value;
	autofree char *before = *list;
	return *list = before ? xasprintf("%s,%s", before, value) : xstrdup(value);
}

static void command_free(struct command *c)
{
	for (size_t i = 0; i < IMPORT_OPTIONS; i++)
		free(c->lists[i]);
}

static int parse_arguments(struct command *c, int argc, char **argv, struct err *err)
{
	struct option options[] = { [IMPORT_OPTIONS] = { "dry-run", no_argument, NULL, 'n' },
		                    { "http-port", required_argument, NULL, 'w' },
		                    LOCAL_CLIENT_OPTIONS,
		                    { 0 } };
	for (size_t i = 0; i < IMPORT_OPTIONS; i++)
		options[i] = (struct option){ import_option_names[i],
			                      i < IMPORT_VALUED_OPTIONS ? required_argument
			                                                : no_argument,
			                      NULL, (int)i };
	for (int o, rc = 0;
	     (o = getopt_long(argc, argv, LOCAL_CLIENT_SHORT, options, NULL)) != -1;) {
		if (o == 'H')
			return HELP;
		if (o < IMPORT_OPTIONS)
			rc = import_option_set(&c->job.options, options[o].name,
			                       join_list(&c->lists[o], options[o].name, optarg),
			                       err);
		else if (o == 'n')
			c->job.dry_run = true;
		else if (o == 'w')
			rc = local_parse_port(optarg, &c->job.port, err);
		else
			rc = local_client_option(&c->server, o, optarg, err);
		if (rc < 0)
			return rc;
	}
	char *target = argv[argc - 1], *dot = strchr(target, '.');
	if (argc - optind < (isatty(STDIN_FILENO) ? 2 : 1) || !dot || dot == target || !dot[1] ||
	    strchr(dot + 1, '.'))
		return err_set(err, -EINVAL, "expected FILE... DB.TABLE; see 'roost load --help'");
	if (fd_exists(target))
		return err_set(err, -EINVAL,
		               "the last argument must be DB.TABLE, but '%s' is a file", target);
	*dot = 0;
	c->job.db = target;
	c->job.table = dot + 1;
	return local_ask_password(&c->server, err);
}

static int load(struct command *c)
{
	struct err err = ERR_INIT;
	_cleanup_(mysql_closep) MYSQL *mysql = NULL;
	int64_t rows = 0, began = clock_mono_ms();
	if (!c->job.dry_run) {
		if (local_connect(&c->server, NULL,
		                  c->job.options.replace ? REPLACE_S : LOCAL_REQUEST_S, &mysql,
		                  &err) < 0)
			return local_fail("load", &err, LOCAL_EXIT_CONNECTION);
		c->mysql = mysql;
		c->job.sql = run_sql;
		c->job.port = c->job.port ? c->job.port : find_http_port(c);
	}
	c->job.host = c->server.host;
	c->job.user = c->server.user;
	c->job.password = c->server.password;
	c->job.ca_file = c->server.ca_file;
	local_catch(SIGINT);
	local_catch(SIGTERM);
	local_catch(SIGHUP);
	(void)signal(SIGPIPE, SIG_IGN);
	if (import_run(&c->job, &rows, &err) < 0)
		return local_fail("load", &err, EXIT_FAILURE);
	local_status("");
	if (!c->job.dry_run)
		(void)printf("Loaded %lld row%s into %s.%s in %.1f s\n", (long long)rows,
		             rows == 1 ? "" : "s", c->job.db, c->job.table,
		             (double)(clock_mono_ms() - began) / 1000);
	return 0;
}

int local_load_main(int argc, char **argv)
{
	struct err err = ERR_INIT;
	autofree struct import_file *files = xcalloc((size_t)argc, sizeof(*files));
	const struct import_file standard_input = { "standard input", STDIN_FILENO };
	const char *temp = getenv("TMPDIR");
	_cleanup_(command_free) struct command c = {
		.server = local_server_defaults(),
		.job = { .files = files,
		         .temp_dir = temp && *temp ? temp : "/tmp",
		         .temp_max = INT64_MAX,
		         .report = report,
		         .progress = show_progress,
		         .arg = &c },
	};
	int rc = parse_arguments(&c, argc, argv, &err);
	if (rc != 0)
		return rc == HELP ? fputs(help, stdout) < 0
		                  : local_fail("load", &err, LOCAL_EXIT_USAGE);
	for (int i = optind; i < argc - 1; i++) {
		struct import_file *f = &files[c.job.n_files++];
		*f = strcmp(argv[i], "-") == 0
		             ? standard_input
		             : (struct import_file){ argv[i], open(argv[i], O_RDONLY) };
		if (f->fd < 0) {
			if (strstr(f->name, "://"))
				(void)err_set(&err, -EINVAL,
				              "cannot open the URL %s; pipe its content to 'roost "
				              "load -', or use FILES() in SQL for object storage",
				              f->name);
			else
				(void)err_errno(&err, "could not open %s", f->name);
			return local_fail("load", &err, EXIT_FAILURE);
		}
	}
	if (!c.job.n_files)
		files[c.job.n_files++] = standard_input;
	return load(&c);
}

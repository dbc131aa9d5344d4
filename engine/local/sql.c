/* `roost sql`: runs statements from the prompt, arguments or files. */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include <mariadb/errmsg.h>

#include "engine/local/output.h"
#include "engine/local/prompt.h"
#include "engine/local/script.h"
#include "engine/local/mistake.h"
#include "lib/base/clock.h"

enum {
	POLL_MS = 500,
	CONTROL_S = 5,
	STATEMENT_S = 3 * 86400 /* the maximum of query_timeout */,
	HELP = 1
};

#define PROMPT_HELP                                                                          \
	"  End a statement with ; or, for vertical output, with \\G. Tab completes names,\n" \
	"  Ctrl-R searches the history, and Ctrl-C cancels. \\format NAME changes the\n"     \
	"  output format. \\q or Ctrl-D exits.\n"

static const char help[] =
	"Usage: roost sql [OPTION]... [FILE]...\n"
	"Run SQL statements, interactively or from scripts.\n\n"
	"Without -e or FILE, statements come from the prompt or from standard input.\n"
	"A script stops at its first error.\n\n"
	"At the prompt:\n" PROMPT_HELP "\nOptions:\n"
	"  -e, --execute SQL     run these statements before any FILE; may be repeated\n"
	"  -D, --database NAME   the initial database\n"
	"      --format NAME     table (default), vertical, csv, or json (JSON Lines)\n"
	"      --force           continue after an error; the exit status is still "
	"1\n" LOCAL_CLIENT_HELP;

struct shell {
	struct local_server server;
	MYSQL *mysql;
	char *db;
	enum local_format format;
	bool force, interactive, failed;
	struct local_script script;
	const char *source; /* the script's name, or NULL */
	size_t line, statement_line;
};

/* Uses a second connection, opened on demand, because the first one is busy. */
static json_t *control_query(const struct shell *sh, MYSQL **control, const char *prefix)
{
	autofree char *sql = xasprintf("%s %lu", prefix, mysql_thread_id(sh->mysql));
	json_t *rows = NULL;
	if (*control || local_connect(&sh->server, NULL, CONTROL_S, control, NULL) == 0)
		(void)local_query(*control, sql, &rows, NULL);
	return rows;
}

static void show_progress(const struct shell *sh, MYSQL **control, int64_t began)
{
	_cleanup_json_ json_t *rows =
		control_query(sh, control, "SHOW QUERY PROGRESS WHERE ConnectionId =");
	_cleanup_buf_ struct buf text = BUF_INIT(ERR_MSG_MAX);
	bool queued = data_is(rows, "0.2", "Queued");
	(void)buf_addf(&text, "%s for %.0f s", queued ? "Queued" : "Running",
	               (double)(clock_mono_ms() - began) / 1000);
	if (*data_text(rows, "0.3"))
		(void)buf_addf(&text, ", position %s of %s", data_text(rows, "0.3"),
		               data_text(rows, "0.4"));
	else if (*data_text(rows, "0.6"))
		(void)buf_addf(&text, ", %s of %s tasks done", data_text(rows, "0.5"),
		               data_text(rows, "0.6"));
	const double total = strtod(data_text(rows, "0.8"), NULL);
	if (total > 0)
		(void)buf_addf(&text, ", %.0f%% of %.0f rows scanned",
		               100 * strtod(data_text(rows, "0.7"), NULL) / total, total);
	local_status(buf_cstr(&text));
}

static void await_response(const struct shell *sh, MYSQL **control, int64_t began)
{
	struct pollfd socket = { .fd = mysql_get_socket(sh->mysql), .events = POLLIN };
	struct deadline by = deadline_in(STATEMENT_S * 1000L);
	while (poll(&socket, 1, POLL_MS) <= 0 && !deadline_passed(by)) {
		if (local_interrupts)
			json_decref(control_query(sh, control, "KILL QUERY"));
		else if (isatty(STDERR_FILENO))
			show_progress(sh, control, began);
	}
	local_status("");
}

static int report_error(const struct shell *sh)
{
	unsigned code = mysql_errno(sh->mysql);
	const char *message = mysql_error(sh->mysql), *sql = buf_cstr(&sh->script.statement);
	struct local_mistake m = { .line = 1 };
	const bool located = local_mistake_find(message, str_of(sql), &m);
	if (sh->source)
		(void)fprintf(stderr, "%s:%zu: ", sh->source, sh->statement_line);
	(void)fprintf(stderr, "ERROR %u: ", code);
	(void)local_print_text(str_of(message), true, stderr);
	(void)fputc('\n', stderr);
	if (located && !local_may_have_secret(sql))
		local_mistake_print(&m, sh->source ? sh->statement_line : 1, stderr);
	return code >= CR_MIN_ERROR && code <= CR_MAX_ERROR ? LOCAL_EXIT_CONNECTION : EXIT_FAILURE;
}

/* Prints warnings, and follows the session state that affects the prompt and the splitting of statements. */
static void follow_session(struct shell *sh, const char *sql)
{
	_cleanup_json_ json_t *warnings = NULL, *db = NULL, *dialect = NULL;
	if (mysql_warning_count(sh->mysql) && !strcasestr(sql, "WARNINGS"))
		(void)local_query(sh->mysql, "SHOW WARNINGS", &warnings, NULL);
	DATA_EACH(warning, warnings) {
		autofree char *text = xasprintf("Warning: %s\n", data_text(warning, "2"));
		(void)local_print_text(str_of(text), true, stderr);
	}
	if (strncasecmp(sql, "USE", 3) == 0 &&
	    local_query(sh->mysql, "SELECT database()", &db, NULL) == 0) {
		free(sh->db);
		sh->db = xstrdup(data_text(db, "0.0"));
	}
	if (strcasestr(sql, "sql_dialect") &&
	    local_query(sh->mysql, "SHOW VARIABLES LIKE 'sql_dialect'", &dialect, NULL) == 0)
		sh->script.literal_backslash =
			strcasecmp(data_text(dialect, "0.1"), "trino") == 0 ||
			strcasecmp(data_text(dialect, "0.1"), "athena") == 0;
}

/* This and the functions below return an exit status. */
static int execute(struct shell *sh, struct str sql)
{
	_cleanup_(mysql_closep) MYSQL *control = NULL;
	int64_t began = clock_mono_ms();
	if (mysql_send_query(sh->mysql, sql.p, sql.len))
		return report_error(sh);
	await_response(sh, &control, began);
	if (mysql_read_query_result(sh->mysql))
		return report_error(sh);
	MYSQL_RES *result = mysql_use_result(sh->mysql);
	bool has_rows = result;
	uint64_t rows = has_rows ? local_print_result(result, sh->script.vertical ? LOCAL_VERTICAL
	                                                                          : sh->format)
	                         : mysql_affected_rows(sh->mysql);
	bool unwritten = fflush(stdout) != 0 || ferror(stdout);
	if (unwritten && errno != EPIPE && !local_interrupts)
		perror("roost sql: could not write the result");
	clearerr(stdout);
	bool abandoned = has_rows && (unwritten || local_interrupts);
	if (abandoned)
		json_decref(control_query(sh, &control, "KILL QUERY"));
	mysql_free_result(result);
	if (abandoned || mysql_errno(sh->mysql))
		return abandoned ? EXIT_FAILURE : report_error(sh);
	if (sh->interactive)
		(void)fprintf(stderr, "%s%llu row%s (%.2f s)\n", has_rows ? "" : "OK, ",
		              (unsigned long long)rows, rows == 1 ? "" : "s",
		              (double)(clock_mono_ms() - began) / 1000);
	follow_session(sh, sql.p);
	return 0;
}

static int run_statement(struct shell *sh)
{
	struct buf *sql = &sh->script.statement;
	if (sql->overflow)
		(void)fprintf(stderr, "roost sql: a statement exceeds %d MiB\n",
		              LOCAL_STATEMENT_MAX >> 20);
	int status = sql->overflow || local_interrupts ? EXIT_FAILURE : execute(sh, buf_str(sql));
	buf_reset(sql);
	sh->statement_line = sh->line;
	sh->failed |= status != 0;
	return local_interrupts                      ? LOCAL_EXIT_INTERRUPTED
	       : status == EXIT_FAILURE && sh->force ? 0
	                                             : status;
}

static int run_line(struct shell *sh, struct str line)
{
	int status = 0;
	if (!sh->line++ && str_starts(line, "\ufeff"))
		line = (struct str){ line.p + 3, line.len - 3 };
	if (!sh->script.statement.len)
		sh->statement_line = sh->line;
	while (status == 0 && local_script_feed(&sh->script, &line))
		status = run_statement(sh);
	return status;
}

/* Closes the file. */
static int run_script(struct shell *sh, FILE *file, const char *name)
{
	struct err err = ERR_INIT;
	autofree char *line = NULL;
	size_t size = 0;
	int status = 0;
	sh->source = name;
	sh->line = 0;
	for (ssize_t n;
	     file && status == 0 && !err.code && (n = getline(&line, &size, file)) >= 0;) {
		if (!sh->line && (uint8_t)*line >= 0xfe)
			(void)err_set(&err, -EINVAL, "the script is UTF-16; save it as UTF-8");
		else
			status = run_line(sh, (struct str){ line, (size_t)n });
	}
	if (!file && name && errno == ENOENT)
		(void)err_set(&err, -ENOENT,
		              "could not read %s: No such file; use -e for a statement, or "
		              "-D for a database",
		              name);
	else if (!file || ferror(file))
		(void)err_errno(&err, "could not read %s", name ? name : "the statements");
	else if (status == 0 && sh->script.inside)
		(void)err_set(&err, -EINVAL, "%s:%zu: a quote or comment is not closed",
		              name ? name : "-e", sh->statement_line);
	if (file && file != stdin)
		(void)fclose(file);
	if (err.code)
		return local_fail("sql", &err, EXIT_FAILURE);
	return status == 0 && sh->script.statement.len ? run_statement(sh) : status;
}

/* Returns whether the line was a command of the prompt. */
static bool run_command(struct shell *sh, struct str line, bool *quit)
{
	struct err err = ERR_INIT;
	struct str word;
	line.len -= str_ends(line, ";");
	if (sh->script.statement.len || sh->script.inside || !str_split(&line, ' ', &word))
		return false;
	if (str_eqs(word, "\\q") || str_caseeqs(word, "quit") || str_caseeqs(word, "exit"))
		return *quit = true;
	if (!str_starts(word, "\\") && !str_caseeqs(word, "help"))
		return false;
	if (!str_eqs(word, "\\format") || !line.p)
		(void)fputs(PROMPT_HELP, stderr);
	else if (local_parse_format(str_trim(line), &sh->format, &err) < 0)
		(void)local_fail("sql", &err, 0);
	return true;
}

/* As in mysql, USE needs no semicolon at the prompt. */
static int run_typed_line(struct shell *sh, struct str line)
{
	int status = run_line(sh, line);
	struct str rest = str_trim(buf_str(&sh->script.statement)), word;
	bool use = str_split(&rest, ' ', &word) && str_caseeqs(word, "use") && rest.len;
	return status == 0 && use && !sh->script.inside ? run_line(sh, STR_LIT(";")) : status;
}

static void reconnect(struct shell *sh)
{
	struct err err = ERR_INIT;
	MYSQL *lost = sh->mysql;
	if (local_connect(&sh->server, sh->db, STATEMENT_S, &sh->mysql, &err) < 0) {
		(void)local_fail("sql", &err, 0);
		return;
	}
	mysql_close(lost);
	(void)fputs("Reconnected. The statement was not repeated; session variables and any open "
	            "transaction are lost.\n",
	            stderr);
	follow_session(sh, "sql_dialect");
}

static int interact(struct shell *sh)
{
	_cleanup_(local_prompt_closep) struct local_prompt *prompt = local_prompt_open(&sh->mysql);
	_cleanup_buf_ struct buf entry = BUF_INIT(LOCAL_STATEMENT_MAX);
	sh->interactive = true;
	(void)fprintf(stderr, "Connected to %s:%d as %s. Type help for help.\n", sh->server.host,
	              sh->server.port, sh->server.user);
	for (bool quit = false; !quit;) {
		autofree char *label = xasprintf("%s> ", entry.len ? "    -"
		                                         : sh->db  ? sh->db
		                                                   : "roost");
		local_interrupts = 0;
		const char *line = local_prompt_read(prompt, label);
		(void)buf_adds(&entry, line ? line : "");
		if (!line) {
			(void)fputc('\n', stderr);
			quit = !local_interrupts;
			buf_reset(&sh->script.statement);
			sh->script.inside = 0;
		} else if (!run_command(sh, str_trim(str_of(line)), &quit) &&
		           run_typed_line(sh, str_of(line)) == LOCAL_EXIT_CONNECTION) {
			reconnect(sh);
		}
		if (!quit && !sh->script.statement.len && !sh->script.inside) {
			local_prompt_remember(prompt, buf_str(&entry));
			buf_reset(&entry);
		}
	}
	return 0;
}

static int parse_arguments(struct shell *sh, int argc, char **argv, char **statements,
                           struct err *err)
{
	static const struct option options[] = { { "execute", required_argument, NULL, 'e' },
		                                 { "database", required_argument, NULL, 'D' },
		                                 { "format", required_argument, NULL, 'f' },
		                                 { "force", no_argument, NULL, 'F' },
		                                 LOCAL_CLIENT_OPTIONS,
		                                 { 0 } };
	const char *db = NULL;
	int rc = 0;
	for (int o; rc == 0 && (o = getopt_long(argc, argv, "e:D:" LOCAL_CLIENT_SHORT, options,
	                                        NULL)) != -1;) {
		if (o == 'e')
			*statements++ = optarg;
		else if (o == 'D')
			db = optarg;
		else if (o == 'F')
			sh->force = true;
		else if (o == 'f')
			rc = local_parse_format(str_of(optarg), &sh->format, err);
		else
			rc = o == 'H' ? HELP : local_client_option(&sh->server, o, optarg, err);
	}
	sh->db = db ? xstrdup(db) : NULL;
	return rc ? rc : local_ask_password(&sh->server, err);
}

static void shell_release(struct shell *sh)
{
	mysql_closep(&sh->mysql);
	buf_free(&sh->script.statement);
	free(sh->db);
}

int local_sql_main(int argc, char **argv)
{
	struct err err = ERR_INIT;
	_cleanup_(shell_release) struct shell sh = { .server = local_server_defaults(),
		                                     .script.statement =
		                                             BUF_INIT(LOCAL_STATEMENT_MAX) };
	autofree char **statements = xcalloc((size_t)argc, sizeof(*statements));
	int status = parse_arguments(&sh, argc, argv, statements, &err);
	if (status != 0)
		return status == HELP ? fputs(help, stdout) < 0
		                      : local_fail("sql", &err, LOCAL_EXIT_USAGE);
	if (local_connect(&sh.server, sh.db, STATEMENT_S, &sh.mysql, &err) < 0)
		return local_fail("sql", &err, LOCAL_EXIT_CONNECTION);
	follow_session(&sh, "sql_dialect");
	local_catch(SIGINT);
	if (!*statements && optind == argc) {
		if (isatty(STDIN_FILENO))
			return interact(&sh);
		status = run_script(&sh, stdin, "-");
	}
	for (char **sql = statements; status == 0 && *sql; sql++)
		status = run_script(&sh, fmemopen(*sql, strlen(*sql), "r"), NULL);
	for (int i = optind; status == 0 && i < argc; i++)
		status = run_script(&sh, strcmp(argv[i], "-") == 0 ? stdin : fopen(argv[i], "r"),
		                    argv[i]);
	return status ? status : sh.failed;
}

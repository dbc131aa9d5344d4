/* Shared by `roost load` and `roost sql`: connection options, Ctrl-C and the status line. Thread: the main thread, except that
 * connections are independent. It uses libmariadb directly because lib/mysql buffers whole results and drops column types. */
#ifndef ROOST_ENGINE_LOCAL_CLIENT_H
#define ROOST_ENGINE_LOCAL_CLIENT_H

#include <getopt.h>
#include <stdatomic.h>

#include <mariadb/mysql.h>

#include "lib/base/mem.h"
#include "lib/data/json.h"

enum { LOCAL_EXIT_USAGE = 2, LOCAL_EXIT_CONNECTION = 3, LOCAL_EXIT_INTERRUPTED = 130 };
enum { LOCAL_REQUEST_S = 60 };

struct local_server {
	const char *host, *user, *password, *ca_file;
	int port;
	bool asks_password;
};
struct local_server local_server_defaults(void);

#define LOCAL_CLIENT_SHORT "h:P:u:p"
#define LOCAL_CLIENT_OPTIONS                                                                      \
	{ "host", required_argument, NULL, 'h' }, { "port", required_argument, NULL, 'P' },       \
		{ "user", required_argument, NULL, 'u' }, { "password", no_argument, NULL, 'p' }, \
		{ "ssl-ca", required_argument, NULL, 'C' }, { "help", no_argument, NULL, 'H' }
#define LOCAL_CLIENT_HELP                                                                 \
	"  -h, --host HOST       the FE's host (default 127.0.0.1)\n"                     \
	"  -P, --port N          the FE's MySQL port (default 9030)\n"                    \
	"  -u, --user NAME       the database user (default root)\n"                      \
	"  -p, --password        prompt for the password instead of reading MYSQL_PWD\n"  \
	"      --ssl-ca FILE     require TLS, and verify the server with this CA\n"       \
	"      --help            print this help\n"                                       \
	"\nExit status:\n"                                                                \
	"  0 on success, 1 on failure, 2 for invalid arguments, 3 if the connection or\n" \
	"  login fails, 130 if interrupted.\n"
int local_client_option(struct local_server *s, int option, const char *value, struct err *err);
/* After all options are known to be valid: prompts if -p was given. */
int local_ask_password(struct local_server *s, struct err *err);
int local_parse_port(const char *text, int *ret, struct err *err);

/* timeout_s bounds each read; db may be NULL. */
int local_connect(const struct local_server *s, const char *db, unsigned timeout_s, MYSQL **ret,
                  struct err *err);
DEFINE_CLEANUP(MYSQL, mysql_close)
DEFINE_CLEANUP(MYSQL_RES, mysql_free_result)
/* A small result, as an array of arrays of strings. */
int local_query(MYSQL *m, const char *sql, json_t **ret, struct err *err);

/* Counts SIGINT and SIGTERM. The third signal before a reset exits at once. */
extern atomic_int local_interrupts;
void local_catch(int signal_number);

/* Replaces the transient line on standard error if that is a terminal; "" removes it. */
void local_status(const char *text);
/* Prints the error and returns the exit status. */
int local_fail(const char *command, const struct err *err, int status);

int local_load_main(int argc, char **argv);
int local_sql_main(int argc, char **argv);
int local_status_main(int argc, char **argv);

#endif

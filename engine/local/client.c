#include "engine/local/client.h"

#include <errno.h>
#include <signal.h>
#include <unistd.h>

#include <mariadb/errmsg.h>

#include "engine/local/local.h"
#include "lib/base/fd_bundle.h"

enum { CONNECT_S = 10, ROWS_MAX = 100000, SIGNALS_MAX = 3 };

atomic_int local_interrupts;

struct local_server local_server_defaults(void)
{
	return (struct local_server){ .host = "127.0.0.1",
		                      .port = LOCAL_PORT,
		                      .user = "root",
		                      .password = str_of(getenv("MYSQL_PWD")).p };
}

int local_parse_port(const char *text, int *ret, struct err *err)
{
	uint64_t n = 0;
	if (str_to_u64(str_of(text), &n) < 0 || !n || n > UINT16_MAX)
		return err_set(err, -EINVAL, "invalid port '%s': expected a number from 1 to 65535",
		               text);
	*ret = (int)n;
	return 0;
}

int local_client_option(struct local_server *s, int option, const char *value, struct err *err)
{
	switch (option) {
	case 'h':
		s->host = value;
		return 0;
	case 'P':
		return local_parse_port(value, &s->port, err);
	case 'u':
		s->user = value;
		return 0;
	case 'p':
		s->asks_password = true;
		return 0;
	case 'C':
		s->ca_file = value;
		return access(value, R_OK) == 0 ? 0 : err_errno(err, "could not read %s", value);
	default:
		return err_set(
			err, -EINVAL, "%ssee --help for the options",
			s->asks_password
				? "-p prompts and takes no value, so set MYSQL_PWD in scripts; "
				: "");
	}
}

int local_ask_password(struct local_server *s, struct err *err)
{
	if (s->asks_password)
		s->password = getpass("Password: ");
	return s->password ? 0 : err_errno(err, "could not read the password");
}

static const char *connect_problem(MYSQL *m)
{
	if (mysql_errno(m) == CR_CONNECTION_ERROR)
		return "no server responds; start one with 'roost local DIR', or check --host and "
		       "--port";
	if (mysql_errno(m) == CR_SERVER_LOST)
		return "the MySQL handshake did not complete; check that --port is the FE's "
		       "query_port";
	return mysql_error(m);
}

int local_connect(const struct local_server *s, const char *db, unsigned timeout_s, MYSQL **ret,
                  struct err *err)
{
	_cleanup_(mysql_closep) MYSQL *m = mysql_init(NULL);
	mysql_options(m, MYSQL_SET_CHARSET_NAME, "utf8mb4");
	const char *plugins = fd_bundle_mysql_plugins();
	if (plugins)
		mysql_options(m, MYSQL_PLUGIN_DIR, plugins);
	mysql_options(m, MYSQL_OPT_PROTOCOL, &(unsigned){ MYSQL_PROTOCOL_TCP });
	mysql_options(m, MYSQL_OPT_LOCAL_INFILE, &(unsigned){ 0 });
	mysql_options(m, MYSQL_OPT_CONNECT_TIMEOUT, &(unsigned){ CONNECT_S });
	mysql_options(m, MYSQL_OPT_READ_TIMEOUT, &timeout_s);
	mysql_options(m, MYSQL_OPT_WRITE_TIMEOUT, &timeout_s);
	if (s->ca_file) {
		mysql_options(m, MYSQL_OPT_SSL_CA, s->ca_file);
		mysql_options(m, MYSQL_OPT_SSL_ENFORCE, &(my_bool){ 1 });
		mysql_options(m, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &(my_bool){ 1 });
	}
	if (mysql_real_connect(m, s->host, s->user, s->password, db, (unsigned)s->port, NULL, 0)) {
		*ret = TAKE_PTR(m);
		return 0;
	}
	return err_set(err, -ECONNREFUSED, "could not connect to %s:%d: %s", s->host, s->port,
	               connect_problem(m));
}

int local_query(MYSQL *m, const char *sql, json_t **ret, struct err *err)
{
	_cleanup_(mysql_free_resultp) MYSQL_RES *result =
		mysql_query(m, sql) ? NULL : mysql_use_result(m);
	_cleanup_json_ json_t *rows = json_array();
	for (MYSQL_ROW row;
	     result && json_array_size(rows) < ROWS_MAX && (row = mysql_fetch_row(result));) {
		json_t *cells = json_array();
		for (unsigned i = 0; i < mysql_num_fields(result); i++)
			json_array_append_new(cells,
			                      row[i] ? data_json_string(row[i], "?") : json_null());
		json_array_append_new(rows, cells);
	}
	if (mysql_errno(m))
		return err_set(err, -EIO, "%s", mysql_error(m));
	*ret = TAKE_PTR(rows);
	return 0;
}

static void on_signal(int signal_number)
{
	(void)signal_number;
	if (++local_interrupts >= SIGNALS_MAX)
		_exit(LOCAL_EXIT_INTERRUPTED);
}

void local_catch(int signal_number)
{
	(void)sigaction(signal_number, &(struct sigaction){ .sa_handler = on_signal }, NULL);
}

void local_status(const char *text)
{
	static atomic_bool shown;
	if ((atomic_exchange(&shown, *text != 0) || *text) && isatty(STDERR_FILENO))
		(void)fprintf(stderr, "\r%s\033[K", text);
}

int local_fail(const char *command, const struct err *err, int status)
{
	local_status("");
	(void)fprintf(stderr, "roost %s: %s\n", command, err->msg);
	return local_interrupts ? LOCAL_EXIT_INTERRUPTED : status;
}

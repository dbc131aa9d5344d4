/* roost-fe: the front end. Reads fe.conf, opens the catalog, and runs what serves SQL, HTTP and the workers until a signal
 * ends it: SIGTERM and SIGINT stop at once but in order, SIGUSR1 lets running statements finish. */
#include <errno.h>
#include <getopt.h>
#include <signal.h>

#include "engine/catalog/state/meta.h"
#include "engine/parser/trino/trino.h"
#include "engine/server/fe/fe.h"
#include "engine/server/http/front.h"
#include "engine/server/mysql/wire.h"
#include "lib/base/clock.h"
#include "lib/base/crash.h"
#include "lib/base/log.h"
#include "lib/net/node_tls.h"

/* Read by jemalloc. Each connection has a thread, and the default number of arenas follows the host's CPUs. */
extern const char *malloc_conf;
const char *malloc_conf = "narenas:16,tcache_max:1024,dirty_decay_ms:2000,background_thread:true,"
			  "max_background_threads:1";

enum { HOOK_MS = 3000 }; /* between the signal of a hook and that of the kubelet */

/* True when SIGTERM or SIGINT came within the time. */
static bool told_to_stop(const sigset_t *signals, int64_t ms)
{
	struct deadline by = deadline_in(ms);
	while (!deadline_passed(by)) {
		int64_t left = deadline_left_ms(by);
		struct timespec wait = clock_timespec(left);
		int got = sigtimedwait(signals, NULL, &wait);
		if (got == SIGTERM || got == SIGINT)
			return true;
	}
	return false;
}

/* Waits for the end; returns how long running statements may still take. */
static int64_t wait_for_end(struct fe *fe, const sigset_t *signals)
{
	int got = 0;
	do {
		got = sigwaitinfo(signals, NULL);
	} while (got < 0 && errno == EINTR);
	if (got != SIGUSR1) {
		log_info("signal=%d stopping", got);
		return FE_STOP_MS;
	}
	int64_t started = clock_mono_ms();
	log_info("signal=SIGUSR1 leaving: health is 500, connections are taken for "
	         "%lld s more",
	         (long long)fe->conf.min_grace_s);
	front_set_draining(fe->front);
	for (struct deadline by = deadline_in(fe->conf.min_grace_s * 1000); !deadline_passed(by);) {
		fe_hand_over(fe);
		/* Right after a preStop hook the kubelet says SIGTERM as well, and means the same. */
		if (told_to_stop(signals, FE_FOLLOW_MS) && clock_mono_ms() - started > HOOK_MS)
			return FE_STOP_MS;
	}
	int64_t left = fe->conf.max_grace_s * 1000 - (clock_mono_ms() - started);
	return left > 0 ? left : 0;
}

static int run(struct fe *fe, const sigset_t *signals)
{
	struct err err = ERR_INIT;
	if (fe_start(fe, &err) < 0) {
		log_error("%s", err.msg);
		fe_stop(fe, 0);
		return 1;
	}
	log_info("version=%s cluster_id=%lld http_port=%d rpc_port=%d query_port=%d ready",
	         ROOST_VERSION, (long long)meta_cluster_id(fe->meta), front_http_port(fe->front),
	         front_rpc_port(fe->front), wire_port(fe->wire));
	fe_stop(fe, wait_for_end(fe, signals));
	log_info("stopped");
	return 0;
}

static int usage(FILE *to)
{
	fprintf(to,
	        "usage: roost-fe --conf FILE [--host_type FQDN|IP] [--helper HOST:EDIT_LOG_PORT]\n"
	        "       roost-fe check-dialect [--dialect trino|athena] PATH...\n"
	        "       roost-fe --version\n"
	        "check-dialect reports whether queries of Trino or Athena run.\n"
	        "FILE is StarRocks' fe.conf; unknown keys are logged. With --helper an FE "
	        "without\n"
	        "a catalog joins the cluster of that one, which must have been told its name:\n"
	        "ALTER SYSTEM ADD FOLLOWER \"host:edit_log_port\".\n");
	return to == stdout ? 0 : 2;
}

static int check_dialect(int argc, char **argv)
{
	static const struct option options[] = { { "dialect", required_argument, NULL, 'd' },
		                                 { 0 } };
	const char *dialect = "trino";
	for (int o = getopt_long(argc, argv, "", options, NULL); o != -1;
	     o = getopt_long(argc, argv, "", options, NULL)) {
		if (o != 'd')
			return usage(stderr);
		dialect = optarg;
	}
	const bool athena = strcasecmp(dialect, "athena") == 0;
	if (optind == argc || (!athena && strcasecmp(dialect, "trino") != 0))
		return usage(stderr);
	return trino_check(argv + optind, athena, stdout);
}

int main(int argc, char **argv)
{
	static const struct option options[] = {
		{ "conf", required_argument, NULL, 'c' },
		{ "host_type", required_argument, NULL, 't' },
		{ "helper", required_argument, NULL, 'r' },
		{ "logconsole", no_argument, NULL, 'l' },
		{ "version", no_argument, NULL, 'v' },
		{ "help", no_argument, NULL, 'h' },
		{ 0 },
	};
	const char *path = NULL, *host_type = NULL, *helper = NULL;
	if (argc > 2 && strcmp(argv[1], "check-dialect") == 0)
		return check_dialect(argc - 1, argv + 1);
	for (int o = getopt_long(argc, argv, "", options, NULL); o != -1;
	     o = getopt_long(argc, argv, "", options, NULL)) {
		if (o == 'c') {
			path = optarg;
		} else if (o == 't') {
			host_type = optarg;
		} else if (o == 'r') {
			helper = optarg;
		} else if (o == 'v') {
			printf("roost-fe %s\n", ROOST_VERSION);
			return 0;
		} else if (o != 'l') { /* logs go to stderr anyway */
			return usage(o == 'h' ? stdout : stderr);
		}
	}
	if (!path || optind != argc)
		return usage(stderr);
	/* Blocked before the first thread: only the main thread takes them, when it
   * waits for them. */
	sigset_t signals;
	sigemptyset(&signals);
	sigaddset(&signals, SIGTERM);
	sigaddset(&signals, SIGINT);
	sigaddset(&signals, SIGUSR1);
	(void)pthread_sigmask(SIG_BLOCK, &signals, NULL);
	(void)signal(SIGPIPE, SIG_IGN);
	log_init("roost-fe");
	log_crashes();
	struct fe fe = { .helper = helper };
	struct err err = ERR_INIT;
	if (conf_fe_load(path, host_type, &fe.conf, &err) < 0) {
		log_error("%s", err.msg);
		return 1;
	}
	http_node_settings = fe.conf.tls;
	return run(&fe, &signals);
}

/* roost-be: a worker of the engine, as back end (keeps tablets) or compute node (keeps none). */
#include <errno.h>
#include <getopt.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <curl/curl.h>

#include "engine/worker/node/register.h"
#include "engine/worker/server/reach.h"
#include "engine/worker/server/recent_log.h"
#include "lib/net/http_probe.h"
#include "lib/base/clock.h"
#include "lib/base/crash.h"
#include "lib/base/log.h"
#include "lib/base/str.h"
#include "lib/base/version.h"

/* Read by jemalloc. As in the FE: many threads are idle, and the default number of arenas follows the host's CPUs. */
extern const char *malloc_conf;
const char *malloc_conf = "narenas:8,tcache_max:1024,dirty_decay_ms:2000,background_thread:true,"
			  "max_background_threads:1";

enum { EXIT_USAGE = 2 };

static int usage(const char *what, const char *arg)
{
	fprintf(stderr, "roost-be: %s%s; usage: roost-be --role be|cn --conf FILE, or --version\n",
	        arg, what);
	return EXIT_USAGE;
}

enum {
	HOOK_MS = 3000
}; /* between the signal of a preStop hook and the kubelet's own, which means the same */

struct drain {
	sigset_t stops;
	int64_t began_ms;
};

/* Whether somebody asks again, and so wants it sooner. */
static bool stop_pending(void *arg)
{
	const struct drain *d = arg;
	static const struct timespec now = { 0, 0 };
	int signo = sigtimedwait(&d->stops, NULL, &now);
	return signo == SIGINT || (signo > 0 && clock_mono_ms() - d->began_ms > HOOK_MS);
}

/* With $ROOST_REGISTER_AT, until the FE accepts this worker. Returns the signal that ended the attempts, or 0. */
static int register_self(struct node *node, const sigset_t *stops)
{
	static const struct timespec pause = { 2, 0 };
	const char *warehouse = getenv("KUBE_STARROCKS_MULTI_WAREHOUSE");
	const struct node_registration r = { .fe = getenv("ROOST_REGISTER_AT"),
		                             .self = str_of(getenv("ROOST_REGISTER_AS")).p,
		                             .warehouse =
		                                     warehouse && *warehouse ? warehouse : NULL };
	struct err err = ERR_INIT;
	while (r.fe && node_register(node, &r, &err) < 0) {
		log_warn("could not register at the FE %s: %s", r.fe, err.msg);
		int signo = sigtimedwait(stops, NULL, &pause);
		if (signo > 0)
			return signo;
	}
	return 0;
}

static int run(struct node_config *config)
{
	struct err err = ERR_INIT;
	struct node *node = NULL;
	sigset_t stops;
	(void)sigemptyset(&stops);
	(void)sigaddset(&stops, SIGTERM);
	(void)sigaddset(&stops, SIGINT);
	(void)pthread_sigmask(SIG_BLOCK, &stops, NULL); /* every thread inherits it */
	(void)signal(SIGPIPE, SIG_IGN);
	log_crashes();
	http_on_stall(node_reach_stalled);
	int rc = node_start(config, &node, &err);
	if (rc < 0) {
		fprintf(stderr, "roost-be: %s\n", err.msg);
		return EXIT_FAILURE;
	}
	log_info("role=%s heartbeat_port=%d brpc_port=%d http_port=%d slots=%d mem_limit=%lld "
	         "storage=%s ready",
	         config->role == NODE_BE ? "be" : "cn", node_heartbeat_port(node),
	         node_brpc_port(node), node_http_port(node), config->slots,
	         (long long)config->mem_limit, config->storage_path);
	int signo = register_self(node, &stops);
	while (!signo && sigwait(&stops, &signo) != 0)
		;
	struct drain drain = { stops, clock_mono_ms() };
	if (signo == SIGTERM)
		node_drain(node, stop_pending, &drain);
	node_stop(node);
	log_info("ended");
	return EXIT_SUCCESS;
}

int main(int argc, char **argv)
{
	static const struct option options[] = { { "role", required_argument, NULL, 'r' },
		                                 { "conf", required_argument, NULL, 'c' },
		                                 { "version", no_argument, NULL, 'v' },
		                                 { NULL, 0, NULL, 0 } };
	const char *role = NULL, *conf = NULL;
	struct node_config config;
	struct err err = ERR_INIT;
	int c;
	opterr = 0;
	while ((c = getopt_long(argc, argv, "", options, NULL)) != -1) {
		if (c == 'v') {
			printf("roost-be %s\n", ROOST_VERSION);
			return EXIT_SUCCESS;
		}
		if (c == '?')
			return usage(" is no option, or lacks its value", argv[optind - 1]);
		*(c == 'r' ? &role : &conf) = optarg;
	}
	if (optind != argc)
		return usage(": an argument without an option", argv[optind]);
	if (!role || (strcmp(role, "be") != 0 && strcmp(role, "cn") != 0))
		return usage("--role must be be or cn", "");
	if (!conf)
		return usage("--conf must name a file", "");
	log_init(role[0] == 'b' ? "roost-be" : "roost-cn");
	node_recent_log_start();
	int rc = node_config_load(conf, role[0] == 'b' ? NODE_BE : NODE_CN, &config, &err);
	if (rc < 0) {
		fprintf(stderr, "roost-be: %s\n", err.msg);
		return EXIT_USAGE;
	}
	(void)curl_global_init(CURL_GLOBAL_DEFAULT); /* before threads */
	rc = run(&config);
	node_config_free(&config);
	return rc;
}

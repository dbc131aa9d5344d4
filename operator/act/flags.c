#include "operator/act/flags.h"

#include <errno.h>
#include <getopt.h>
#include <stdio.h>

#include "lib/base/str.h"
#include "lib/mysql/client.h"

static void usage(FILE *to)
{
	fputs("usage: roost-operator [flags] | roost-operator replay FILE | roost-operator "
	      "version\n"
	      "       roost-operator release NAMESPACE/NAME   gives a cluster back to upstream's "
	      "operator\n"
	      "  --kubeconfig FILE               else $KUBECONFIG, else the pod's own account\n"
	      "  --namespace A,B                 serve these namespaces only (default: all)\n"
	      "  --deny-list A,B                 never serve these namespaces\n"
	      "  --leader-elect                  one at a time, by a lease that upstream's "
	      "operator shares\n"
	      "  --dns-domain-suffix S           (cluster.local)\n"
	      "  --volume-name-with-hash=BOOL    (true)\n"
	      "  --metrics-bind-address ADDR     (:8080; 0: none)\n"
	      "  --health-probe-bind-address A   (:8081; 0: none)\n"
	      "  --scaler-url URL                (http://roost-scaler.<own namespace>.svc:9091; "
	      "empty: none)\n"
	      "  --scaler-token-file FILE        bearer token for the scaler\n"
	      "  --scaler-account NS/NAME        the ServiceAccount that gets a Role for each "
	      "cluster\n"
	      "  --backups                       reconcile the backup resources of roost.io\n"
	      "  --backend-pools                 let RoostBackendPools set the BE count\n"
	      "  --sql-objects                   reconcile RoostDatabase, RoostRole and RoostUser\n"
	      "  --scaler-ca-file FILE           CA of an https scaler URL\n"
	      "  --fe-ssl-mode MODE              DISABLED, PREFERRED or REQUIRED, without "
	      "spec.tls\n"
	      "  --watch-idle-seconds N          a watch without a byte for so long is dead (90)\n"
	      "  --watch-nodes SELECTOR          machines below compute nodes, for instance "
	      "karpenter.sh/nodepool (none)\n"
	      "  --zap-…                         upstream's, of its log: taken and without "
	      "effect (see ROOST_LOG)\n"
	      "ROOST_RECORD=DIR in the environment: each cluster's last state, for replay\n"
	      "replay and release take --kubeconfig, --dns-domain-suffix and "
	      "--volume-name-with-hash after what they are given\n",
	      to);
}

static void split_names(char *text, names_t *out)
{
	for (char *p = text; p && *p;) {
		char *comma = strchr(p, ',');
		if (comma)
			*comma = '\0';
		p += strspn(p, " ");
		p[strcspn(p, " ")] = '\0';
		if (*p)
			vec_push(out, p);
		p = comma ? comma + 1 : NULL;
	}
}

static bool one_of(const char *text, const char *const *words)
{
	for (; *words; words++)
		if (strcmp(text, *words) == 0)
			return true;
	return false;
}

/* The words that Go's flags take. */
static int take_bool(const char *text, const char *flag, bool *ret)
{
	static const char *const yes[] = { "true", "1", "t", "T", "TRUE", "True", NULL };
	static const char *const no[] = { "false", "0", "f", "F", "FALSE", "False", NULL };
	if (!text || one_of(text, yes))
		*ret = true;
	else if (one_of(text, no))
		*ret = false;
	else {
		fprintf(stderr, "--%s is \"%s\"; it must be true or false\n", flag, text);
		return -EINVAL;
	}
	return 0;
}

static int take_seconds(const char *text, const char *flag, int64_t *ret)
{
	if (str_to_i64(str_of(text), ret) == 0 && *ret > 0 && *ret <= 3600)
		return 0;
	fprintf(stderr, "--%s is \"%s\"; it must be 1 to 3600\n", flag, text);
	return -EINVAL;
}

static int take_account(const char *text, const char *flag, const char **ret)
{
	const char *slash = strchr(text, '/');
	*ret = text;
	if (slash && slash > text && slash[1])
		return 0;
	fprintf(stderr, "--%s is \"%s\"; it must be NAMESPACE/NAME\n", flag, text);
	return -EINVAL;
}

static char *dns_suffix_of(const char *text)
{
	text = *text ? text : "cluster.local";
	return strncmp(text, "svc.", 4) == 0 ? xstrdup(text) : xasprintf("svc.%s", text);
}

static int take_flag(struct flags *f, int which, const char *name)
{
	switch (which) {
	case 'k':
		f->kubeconfig = optarg;
		return 0;
	case 'n':
		split_names(optarg, &f->namespaces);
		return 0;
	case 'd':
		split_names(optarg, &f->denied);
		return 0;
	case 's':
		free(f->dns_suffix);
		f->dns_suffix = dns_suffix_of(optarg);
		return 0;
	case 'v':
		return take_bool(optarg, name, &f->volume_hash);
	case 'l':
		return take_bool(optarg, name, &f->leader_elect);
	case 'm':
		f->metrics = optarg;
		return 0;
	case 'p':
		f->probes = optarg;
		return 0;
	case 'u':
		f->scaler_url = optarg;
		return 0;
	case 't':
		f->scaler_token = optarg;
		return 0;
	case 'i':
		return take_seconds(optarg, name, &f->watch_idle_s);
	case 'w':
		f->watch_nodes = optarg;
		return 0;
	case 'c':
		f->scaler_ca = optarg;
		return 0;
	case 'a':
		return take_account(optarg, name, &f->scaler_account);
	case 'f':
		if (mysqlc_set_ssl_mode(optarg))
			return 0;
		fprintf(stderr,
		        "--%s must be DISABLED, PREFERRED or REQUIRED; to verify, use spec.tls\n",
		        name);
		return -EINVAL;
	case 'b':
		return take_bool(optarg, name, &f->backups);
	case 'B':
		return take_bool(optarg, name, &f->backend_pools);
	case 'o':
		return take_bool(optarg, name, &f->sql_objects);
	case 'z':
		return 0;
	default:
		usage(stderr);
		return -EINVAL;
	}
}

int act_parse_flags(int argc, char **argv, struct flags *f)
{
	static const struct option options[] = {
		{ "kubeconfig", required_argument, NULL, 'k' },
		{ "namespace", required_argument, NULL, 'n' },
		{ "deny-list", required_argument, NULL, 'd' },
		{ "dns-domain-suffix", required_argument, NULL, 's' },
		{ "volume-name-with-hash", optional_argument, NULL, 'v' },
		{ "leader-elect", optional_argument, NULL, 'l' },
		{ "metrics-bind-address", required_argument, NULL, 'm' },
		{ "health-probe-bind-address", required_argument, NULL, 'p' },
		{ "scaler-url", required_argument, NULL, 'u' },
		{ "scaler-token-file", required_argument, NULL, 't' },
		{ "scaler-ca-file", required_argument, NULL, 'c' },
		{ "scaler-account", required_argument, NULL, 'a' },
		{ "fe-ssl-mode", required_argument, NULL, 'f' },
		{ "backups", optional_argument, NULL, 'b' },
		{ "backend-pools", optional_argument, NULL, 'B' },
		{ "sql-objects", optional_argument, NULL, 'o' },
		{ "watch-idle-seconds", required_argument, NULL, 'i' },
		{ "watch-nodes", required_argument, NULL, 'w' },
		/* Upstream's manifest and chart give them: its Deployment runs ours with another image. */
		{ "zap-devel", optional_argument, NULL, 'z' },
		{ "zap-encoder", required_argument, NULL, 'z' },
		{ "zap-log-level", required_argument, NULL, 'z' },
		{ "zap-stacktrace-level", required_argument, NULL, 'z' },
		{ "zap-time-encoding", required_argument, NULL, 'z' },
		{ "help", no_argument, NULL, 'h' },
		{ NULL, 0, NULL, 0 },
	};
	int at = 0, which;
	*f = (struct flags){ .metrics = ":8080", .probes = ":8081", .volume_hash = true };
	f->dns_suffix = dns_suffix_of("cluster.local");
	/* As Go's flags: one dash or two. */
	while ((which = getopt_long_only(argc, argv, "", options, &at)) != -1) {
		if (which == 'h') {
			usage(stdout);
			return 1;
		}
		if (take_flag(f, which, options[at].name) < 0)
			return 2;
	}
	if (optind < argc) {
		fprintf(stderr, "%s is not a flag of roost-operator\n", argv[optind]);
		usage(stderr);
		return 2;
	}
	return 0;
}

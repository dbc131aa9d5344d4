/* Preloaded into pods that run as processes, in place of a cluster's DNS. Each name is a symbolic
 * link to its address in the directory $ROOST_NAMES, so it can change while threads resolve it. */
#include <dlfcn.h>
#include <limits.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

int getaddrinfo(const char *name, const char *service, const struct addrinfo *req,
                struct addrinfo **pai)
{
	typeof(getaddrinfo) *next = dlsym(RTLD_NEXT, "getaddrinfo");
	const char *names = getenv("ROOST_NAMES");
	if (!name || !names || (req && (req->ai_flags & AI_NUMERICHOST)))
		return next(name, service, req, pai);

	char path[PATH_MAX];
	char address[INET6_ADDRSTRLEN] = "";
	(void)snprintf(path, sizeof(path), "%s/%s", names, name);
	if (readlink(path, address, sizeof(address) - 1) > 0)
		return next(address, service, req, pai);
	/* The machine may itself be a pod, whose DNS knows another cluster's names. */
	const char *domain = strstr(name, ".svc");
	if (domain && (strcmp(domain, ".svc") == 0 || strcmp(domain, ".svc.cluster.local") == 0))
		return EAI_NONAME;
	return next(name, service, req, pai);
}

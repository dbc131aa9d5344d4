#include "lib/net/listen.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>

#include "lib/base/fd.h"
#include "lib/base/mem.h"

enum { BACKLOG = 1024 };

static int try_listen(const char *key, const char *address, int port, int *ret_fd, struct err *err)
{
	char service[8];
	struct addrinfo hints = { .ai_socktype = SOCK_STREAM,
		                  .ai_flags = AI_PASSIVE | AI_NUMERICHOST | AI_NUMERICSERV };
	struct addrinfo *ai = NULL;
	(void)snprintf(service, sizeof(service), "%d", port);
	if (getaddrinfo(address, service, &hints, &ai) != 0)
		return err_set(err, -EINVAL, "%s: '%s' is not an IP address", key, address);
	_cleanup_(fd_closep) int fd =
		socket(ai->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	int on = 1, off = 0, rc = -1;
	if (fd >= 0) {
		(void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
		if (ai->ai_family == AF_INET6)
			(void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off));
		rc = bind(fd, ai->ai_addr, ai->ai_addrlen);
	}
	if (rc == 0)
		rc = listen(fd, BACKLOG);
	int saved = errno;
	freeaddrinfo(ai);
	errno = saved;
	if (rc < 0)
		return err_errno(err, "%s %d on %s", key, port, address);
	*ret_fd = TAKE_FD(fd);
	return 0;
}

int http_listen(const char *key, const char *address, int port, int *ret_fd, struct err *err)
{
	if (address && *address && strcmp(address, "::") != 0)
		return try_listen(key, address, port, ret_fd, err);
	int rc = try_listen(key, "::", port, ret_fd, err);
	/* A kernel without IPv6. */
	if (rc == -EAFNOSUPPORT || rc == -EADDRNOTAVAIL)
		rc = try_listen(key, "0.0.0.0", port, ret_fd, err);
	return rc;
}

#include "lib/net/socket_owner.h"

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/fd.h"
#include "lib/base/mem.h"
#include "lib/base/str.h"

enum { LOOPBACK_NET = 127, LINE_MAX_BYTES = 512, FIELDS = 10, UID_AT = 7, INODE_AT = 9 };

union address {
	struct sockaddr any;
	struct sockaddr_in v4;
	struct sockaddr_in6 v6;
};

struct end {
	sa_family_t family;
	in_port_t port;
	uint32_t words[4];
};

/* An IPv4 client of a dual-stack socket counts as IPv4. */
static struct end end_of(const union address *a)
{
	struct end e = { .family = a->any.sa_family };
	if (e.family == AF_INET)
		return (struct end){ AF_INET, a->v4.sin_port, { a->v4.sin_addr.s_addr } };
	if (e.family != AF_INET6)
		return e;
	e.port = a->v6.sin6_port;
	memcpy(e.words, &a->v6.sin6_addr, sizeof(e.words));
	return IN6_IS_ADDR_V4MAPPED(&a->v6.sin6_addr)
	               ? (struct end){ AF_INET, e.port, { e.words[3] } }
	               : e;
}

static bool is_loopback(const struct end *e)
{
	return e->family == AF_INET ? ntohl(e->words[0]) >> IN_CLASSA_NSHIFT == LOOPBACK_NET
	                            : e->family == AF_INET6 && memcmp(e->words, &in6addr_loopback,
	                                                              sizeof(e->words)) == 0;
}

/* A socket that its process has closed has no inode, and the kernel reports root as its owner. */
static bool is_own(int64_t uid, int64_t inode)
{
	return inode != 0 && uid == (int64_t)geteuid();
}

/* See sock_diag(7). The kernel responds before send() returns. */
static bool ask_kernel(const struct end *peer, const struct end *self)
{
	_cleanup_(fd_closep) int fd =
		socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_SOCK_DIAG);
	struct {
		struct nlmsghdr head;
		struct inet_diag_req_v2 body;
	} request = { { .nlmsg_len = sizeof(request),
		        .nlmsg_type = SOCK_DIAG_BY_FAMILY,
		        .nlmsg_flags = NLM_F_REQUEST },
		      { .sdiag_family = (uint8_t)peer->family,
		        .sdiag_protocol = IPPROTO_TCP,
		        .id = { .idiag_sport = peer->port,
		                .idiag_dport = self->port,
		                .idiag_cookie = { INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE } } } };
	struct {
		struct nlmsghdr head;
		struct inet_diag_msg body;
	} reply;
	memcpy(request.body.id.idiag_src, peer->words, sizeof(peer->words));
	memcpy(request.body.id.idiag_dst, self->words, sizeof(self->words));
	/* Without such a connection, the kernel may describe a listener, which has no remote port. */
	return fd >= 0 && send(fd, &request, sizeof(request), 0) == sizeof(request) &&
	       recv(fd, &reply, sizeof(reply), 0) == sizeof(reply) &&
	       reply.head.nlmsg_type == SOCK_DIAG_BY_FAMILY &&
	       reply.body.id.idiag_dport == self->port &&
	       is_own(reply.body.idiag_uid, reply.body.idiag_inode);
}

/* Formats the endpoint as /proc/net/tcp or /proc/net/tcp6 shows it. */
static char *text_of(const struct end *e, bool v6)
{
	const uint32_t *w = e->words;
	if (!v6)
		return xasprintf("%08X:%04X", w[0], ntohs(e->port));
	return e->family == AF_INET
	               ? xasprintf("%016X%08X%08X:%04X", 0U, htonl(UINT16_MAX), w[0],
	                           ntohs(e->port))
	               : xasprintf("%08X%08X%08X%08X:%04X", w[0], w[1], w[2], w[3], ntohs(e->port));
}

static bool search_table(const struct end *peer, const struct end *self, bool v6)
{
	FILE *table = fopen(v6 ? "/proc/net/tcp6" : "/proc/net/tcp", "re");
	autofree char *from = text_of(peer, v6), *to = text_of(self, v6);
	char line[LINE_MAX_BYTES];
	bool found = false;
	while (table && !found && fgets(line, sizeof(line), table)) {
		struct str fields[FIELDS] = { 0 }, rest = str_of(line);
		int64_t uid = -1, inode = 0;
		for (size_t n = 0; n < FIELDS && str_split(&rest, ' ', &fields[n]);)
			n += fields[n].len > 0;
		found = str_eqs(fields[1], from) && str_eqs(fields[2], to) &&
		        str_to_i64(fields[UID_AT], &uid) == 0 &&
		        str_to_i64(fields[INODE_AT], &inode) == 0 && is_own(uid, inode);
	}
	if (table)
		(void)fclose(table);
	return found;
}

bool http_peer_is_own_user(int fd)
{
	union address remote = { 0 }, local = { 0 };
	if (getpeername(fd, &remote.any, &(socklen_t){ sizeof(remote) }) < 0 ||
	    getsockname(fd, &local.any, &(socklen_t){ sizeof(local) }) < 0)
		return false;
	const struct end peer = end_of(&remote), self = end_of(&local);
	/* Emulators and some kernels lack sock_diag. The tables are slower, because they list all sockets. */
	return is_loopback(&peer) &&
	       (ask_kernel(&peer, &self) || search_table(&peer, &self, false) ||
	        search_table(&peer, &self, true));
}

/* Thrift calls of the Hive metastore. Reads use pooled connections and are retried; a change is sent once, on a new connection. */
#include <pthread.h>
#include <sys/socket.h>

#include "engine/catalog/metastore/metastore_priv.h"
#include "engine/common/formats/thrift.h"
#include "lib/base/fd.h"

enum {
	CONNECT_MS = 5000,
	READ_MS = 20 * 1000,
	TRIES = 5,
	PAUSE_MS = 50,
	PAUSE_MAX_MS = 1000,
	IDLE_MAX = 16,
	IDLE_MS = 300 * 1000
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct idle {
	char *uris;
	int fd;
	struct deadline until;
} idle[IDLE_MAX];

struct connection {
	int fd;
	struct deadline by;
	size_t at, n;
	char bytes[16384];
};

static int receive(void *arg, void *to, size_t n, struct err *err)
{
	struct connection *c = arg;
	if (c->at == c->n) {
		ssize_t got = recv(c->fd, c->bytes, sizeof(c->bytes), MSG_DONTWAIT);
		c->at = 0;
		c->n = got > 0 ? (size_t)got : 0;
	}
	size_t here = n < c->n - c->at ? n : c->n - c->at;
	memcpy(to, c->bytes + c->at, here);
	c->at += here;
	return here == n ? 0 : fd_read_by(c->fd, (char *)to + here, n - here, c->by, err);
}

/* The first of them that answers. */
static int connect_one(struct metastore *m, int *ret)
{
	static const char scheme[] = "thrift://";
	struct str rest = str_of(metastore_property(m, "hive.metastore.uris")), uri;
	int rc = -EINVAL;
	while (rc < 0 && str_split(&rest, ',', &uri)) {
		uri = str_trim(uri);
		if (!str_starts(uri, scheme))
			return err_set(
				m->err, -EINVAL,
				"\"hive.metastore.uris\" must have the form thrift://host:port");
		rc = http_connect((struct str){ uri.p + strlen(scheme), uri.len - strlen(scheme) },
		                  deadline_min(m->wait.by, deadline_in(CONNECT_MS)), ret, m->err);
	}
	return rc;
}

static int take_idle(const char *uris)
{
	int fd = -1;
	pthread_mutex_lock(&lock);
	for (struct idle *i = idle; i < idle + IDLE_MAX; i++) {
		if (i->uris && deadline_passed(i->until))
			fd_closep(&i->fd);
		else if (i->uris && fd < 0 && strcmp(i->uris, uris) == 0)
			fd = i->fd;
		else
			continue;
		free(TAKE_PTR(i->uris));
	}
	pthread_mutex_unlock(&lock);
	return fd;
}

static void keep_idle(const char *uris, int *fd)
{
	pthread_mutex_lock(&lock);
	for (struct idle *i = idle; *fd >= 0 && i < idle + IDLE_MAX; i++) {
		if (!i->uris) {
			*i = (struct idle){ xstrdup(uris), *fd, deadline_in(IDLE_MS) };
			*fd = -1;
		}
	}
	pthread_mutex_unlock(&lock);
}

int metastore_thrift(struct metastore *m, const char *method, json_t *arguments, json_t **ret)
{
	_cleanup_buf_ struct buf message = BUF_INIT(THRIFT_BYTES_MAX);
	const char *uris = metastore_property(m, "hive.metastore.uris");
	bool reads = str_starts(str_of(method), "get_") || str_starts(str_of(method), "check_");
	thrift_call(method, arguments, &message);
	for (unsigned attempt = 0;; attempt++) {
		_cleanup_(fd_closep) int fd = reads && !attempt ? take_idle(uris) : -1;
		struct deadline by = reads ? deadline_min(m->wait.by, deadline_in((int64_t)READ_MS
		                                                                  << 2 * attempt))
		                           : m->wait.by;
		int rc = fd < 0 ? connect_one(m, &fd) : 0;
		if (rc == 0)
			rc = fd_write_by(fd, message.p, message.len, by, m->err);
		if (rc == 0)
			rc = thrift_reply(receive, &(struct connection){ .fd = fd, .by = by }, ret,
			                  m->err);
		if (rc == 0 && reads)
			keep_idle(uris, &fd);
		if (rc >= 0 || !reads || rc == -EINVAL || rc == -EBADMSG || attempt + 1 == TRIES ||
		    deadline_passed(m->wait.by) ||
		    (m->wait.should_stop && m->wait.should_stop(m->wait.arg)))
			return rc;
		clock_sleep_ms(http_backoff_ms(attempt, PAUSE_MS, PAUSE_MAX_MS));
	}
}

#include "engine/catalog/meta/quorum.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/random.h>
#include <unistd.h>

#include "lib/base/fd.h"
#include "lib/data/json.h"

enum { SECTOR = 512 };

static const struct data_field promise_fields[] = {
	{ "id", DATA_INT, offsetof(struct meta_raft_state, id), true },
	{ "term", DATA_INT, offsetof(struct meta_raft_state, term), true },
	{ "vote", DATA_INT, offsetof(struct meta_raft_state, vote), true },
	{ "commit", DATA_INT, offsetof(struct meta_raft_state, commit), true },
	{ "past", DATA_BOOL, offsetof(struct meta_raft_state, past), false },
};

int meta_raft_state_read(const char *dir, struct meta_raft_state *ret, struct err *err)
{
	autofree char *path = xasprintf("%s/quorum", dir);
	_cleanup_buf_ struct buf text = BUF_INIT(4096);
	_cleanup_json_ json_t *j = NULL;
	if (!fd_exists(path))
		return 1;
	int rc = fd_read_file(path, &text, err);
	if (rc == 0)
		rc = data_json_parse((struct str){ buf_cstr(&text), text.len }, &j, err);
	if (rc == 0)
		rc = data_decode(j, promise_fields, ARRAY_LEN(promise_fields), ret, err);
	return rc < 0 ? err_wrap(err, "%s", path) : 0;
}

/* The file is one sector, so that it can be overwritten atomically. */
static void encode(const struct meta_raft_state *p, char sector[SECTOR])
{
	autofree char *text = xasprintf(
		"{\"id\":%llu,\"term\":%llu,\"vote\":%llu,\"commit\":%llu%s}\n",
		(unsigned long long)p->id, (unsigned long long)p->term, (unsigned long long)p->vote,
		(unsigned long long)p->commit, p->past ? ",\"past\":true" : "");
	memset(sector, ' ', SECTOR);
	for (size_t i = 0; text[i]; i++)
		sector[i] = text[i];
}

/* A new file needs room, the old one has its own: so one with a full disk still keeps its word, and follows who leads. */
static int write_in_place(const char *path, const char sector[SECTOR], struct err *err)
{
	_cleanup_(fd_closep) int fd = open(path, O_WRONLY | O_CLOEXEC);
	if (fd < 0 || pwrite(fd, sector, SECTOR, 0) != SECTOR || fdatasync(fd) < 0)
		return err_errno(err, "%s", path);
	return 0;
}

int meta_raft_state_write(const char *dir, const struct meta_raft_state *p, struct err *err)
{
	char sector[SECTOR];
	autofree char *path = xasprintf("%s/quorum", dir);
	encode(p, sector);
	int rc = fd_write_file(path, sector, SECTOR, 0600, err);
	return rc == -ENOSPC ? write_in_place(path, sector, err) : rc;
}

bool meta_raft_state_note_commit(const char *dir, const struct meta_raft_state *p)
{
	char sector[SECTOR];
	autofree char *path = xasprintf("%s/quorum", dir);
	_cleanup_(fd_closep) int fd = open(path, O_WRONLY | O_CLOEXEC);
	encode(p, sector);
	return fd >= 0 && lseek(fd, 0, SEEK_END) == SECTOR &&
	       pwrite(fd, sector, SECTOR, 0) == SECTOR;
}

uint64_t meta_raft_state_new_id(void)
{
	uint64_t id = 0;
	while (id == 0)
		if (getrandom(&id, 6, 0) != 6)
			id = 0;
	return id;
}

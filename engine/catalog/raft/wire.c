#include "engine/catalog/raft/wire.h"

#include <endian.h>
#include <errno.h>

enum { FIXED = 2 + 7 * 8 + 4, OF_ENTRY = 12, OK = 1, FORCED = 2 };

void raft_encode(const struct raft_message *m, struct buf *out)
{
	size_t len = FIXED;
	for (size_t i = 0; i < m->n_entries; i++)
		len += OF_ENTRY + m->entries[i].bytes.len;
	const uint64_t numbers[] = {
		m->from, m->to, m->term, m->index, m->log_term, m->commit, (uint64_t)m->clock_ms
	};
	(void)buf_addle(out, len, 4);
	(void)buf_addc(out, (char)m->kind);
	(void)buf_addc(out, (char)((m->ok ? OK : 0) | (m->forced ? FORCED : 0)));
	for (size_t i = 0; i < ARRAY_LEN(numbers); i++)
		(void)buf_addle(out, numbers[i], 8);
	(void)buf_addle(out, m->n_entries, 4);
	for (size_t i = 0; i < m->n_entries; i++) {
		(void)buf_addle(out, m->entries[i].term, 8);
		(void)buf_addle(out, m->entries[i].bytes.len, 4);
		(void)buf_add(out, m->entries[i].bytes.p, m->entries[i].bytes.len);
	}
}

static uint64_t take(struct str *s, size_t bytes)
{
	uint64_t v = 0;
	memcpy(&v, s->p, bytes);
	s->p += bytes;
	s->len -= bytes;
	return le64toh(v);
}

static int bad(struct err *err)
{
	return err_set(err, -EBADMSG, "not a message of another front end");
}

int raft_decode(struct str *rest, struct raft_entry *entries, struct raft_message *ret,
                struct err *err)
{
	if (rest->len == 0)
		return 1;
	if (rest->len < 4)
		return bad(err);
	size_t len = take(rest, 4);
	if (len < FIXED || len > rest->len)
		return bad(err);
	struct str s = { rest->p, len };
	rest->p += len;
	rest->len -= len;
	uint64_t kind = take(&s, 1), flags = take(&s, 1);
	struct raft_message m = { .kind = (enum raft_kind)kind,
		                  .ok = flags & OK,
		                  .forced = flags & FORCED,
		                  .entries = entries };
	uint64_t *const numbers[] = { &m.from, &m.to, &m.term, &m.index, &m.log_term, &m.commit };
	for (size_t i = 0; i < ARRAY_LEN(numbers); i++)
		*numbers[i] = take(&s, 8);
	m.clock_ms = (int64_t)take(&s, 8);
	m.n_entries = take(&s, 4);
	/* Far from where an index or a time could overflow. */
	if (kind >= RAFT_KINDS || m.n_entries > RAFT_BATCH_MAX || m.index > INT64_MAX / 2 ||
	    m.term > INT64_MAX / 2 || m.clock_ms < 0 || m.clock_ms > INT64_MAX / 4 || !m.from)
		return bad(err);
	for (size_t i = 0; i < m.n_entries; i++) {
		if (s.len < OF_ENTRY)
			return bad(err);
		entries[i].index = m.index + 1 + i;
		entries[i].term = take(&s, 8);
		size_t n = take(&s, 4);
		if (n > s.len || entries[i].term > m.term)
			return bad(err);
		entries[i].bytes = (struct str){ s.p, n };
		s.p += n;
		s.len -= n;
	}
	*ret = m;
	return s.len ? bad(err) : 0;
}

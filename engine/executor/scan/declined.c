#include "engine/executor/scan/declined.h"

#include <fcntl.h>
#include <stdatomic.h>

#include "engine/common/parquet/values.h"
#include "engine/executor/scan/object.h"
#include "engine/executor/scan/parquet_priv.h"
#include "engine/executor/scan/source.h"
#include "lib/base/clock.h"
#include "lib/base/fd.h"

enum { FILE_MS = 3600 * 1000, SCHEMA_MS = 60 * 1000, MARKS = 4096 };

static struct mark {
	_Atomic uint64_t hash;
	_Atomic int64_t until_ms;
} marks[MARKS];

static _Atomic uint64_t refuted[MARKS];

static void set_mark(uint64_t hash, int64_t ms)
{
	marks[hash % MARKS].until_ms = clock_mono_ms() + ms;
	marks[hash % MARKS].hash = hash;
}

static bool is_marked(uint64_t hash)
{
	const struct mark *m = &marks[hash % MARKS];
	return m->hash == hash && clock_mono_ms() < m->until_ms;
}

static bool has_large_chunk(struct parquet_file *f, size_t column)
{
	for (size_t i = 0; f->columns.v[column].kind == SEGMENT_BYTES && i < f->group_rows.n; i++)
		if (parquet_summarize((struct parquet_place){ f, column, i }).raw_bytes >
		    PARQUET_BATCH_BYTES)
			return true;
	return false;
}

bool scan_may_decline(const struct scan_source *s)
{
	for (size_t i = 0; i < s->parts.n; i++) {
		const struct scan_part *p = &s->parts.v[i];
		for (size_t k = 0; p->is_parquet && p->map && k < s->columns.n; k++)
			if (p->map[k].column >= 0 &&
			    has_large_chunk(p->file->parquet->file, (size_t)p->map[k].column))
				return true;
	}
	return false;
}

void scan_decline(const struct scan_file *f)
{
	set_mark(f->id, FILE_MS);
}

bool scan_is_declined(const struct scan_file *f)
{
	return f->parquet && is_marked(f->id);
}

void scan_refute(const struct scan_file *f)
{
	refuted[f->id % MARKS] = f->id;
	scan_cache_forget(f->path);
}

/* The record is stored only now, because the worker drops the cached pieces of a file that failed a task. */
bool scan_is_refuted(const char *path)
{
	const struct scan_piece piece = { .path = path, .column = "", .id = 0 };
	const uint64_t id = segment_hash_bytes(str_of(path));
	_cleanup_(fd_closep) int fd = scan_piece_open(&piece);
	if (fd >= 0)
		refuted[id % MARKS] = id;
	if (fd >= 0 || refuted[id % MARKS] != id)
		return fd >= 0;
	autofree char *draft = scan_piece_begin(&piece);
	fd = draft ? open(draft, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600) : -1;
	if (fd >= 0)
		scan_piece_end(&piece, draft, fd_write_all(fd, "\n", 1, NULL) == 0);
	return true;
}

void scan_suspect_schema(const struct scan_file *f, uint64_t query)
{
	set_mark(f->segment->schema + query, SCHEMA_MS);
}

bool scan_is_suspect(const struct scan_file *f, uint64_t query)
{
	return f->parquet && is_marked(f->segment->schema + query);
}

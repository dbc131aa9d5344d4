#include "engine/executor/scan/declined.h"

#include "lib/base/clock.h"

/* A table's other files are often alike, and a task has only a few attempts. */
enum { FILE_MS = 3600 * 1000, SCHEMA_MS = 60 * 1000, MARKS = 4096 };

static struct mark {
	_Atomic uint64_t hash;
	_Atomic int64_t until_ms;
} marks[MARKS];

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

void scan_decline(const struct scan_file *f)
{
	set_mark(f->id, FILE_MS);
	set_mark(f->segment->schema, SCHEMA_MS);
}

bool scan_is_declined(const struct scan_file *f)
{
	return f->parquet && (is_marked(f->id) || is_marked(f->segment->schema));
}

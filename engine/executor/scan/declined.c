#include "engine/executor/scan/declined.h"

#include "lib/base/clock.h"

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
}

bool scan_is_declined(const struct scan_file *f)
{
	return f->parquet && is_marked(f->id);
}

void scan_suspect_schema(const struct scan_file *f, uint64_t query)
{
	set_mark(f->segment->schema + query, SCHEMA_MS);
}

bool scan_is_suspect(const struct scan_file *f, uint64_t query)
{
	return f->parquet && is_marked(f->segment->schema + query);
}

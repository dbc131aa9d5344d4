#include "engine/scheduler/profile/record.h"

#include <string.h>
#include <sys/param.h>

#include "lib/base/str.h"
#include "lib/data/json.h"

void profile_record_wait(struct profile_record *r, enum admit_wait why, int64_t us)
{
	r->wait_us += us;
	if (us >= 1000 && us > r->longest_wait_us) {
		r->longest_wait_us = us;
		r->wait = why;
	}
}

static bool has_table(const struct profile_record *r, struct str name)
{
	for (struct str rest = str_of(r->tables), one; rest.len && str_split(&rest, ',', &one);)
		if (str_eq(one, name))
			return true;
	return false;
}

void profile_record_tables(struct profile_record *r, const char *tables)
{
	for (struct str rest = str_of(tables), name; rest.len && str_split(&rest, ',', &name);) {
		size_t len = strlen(r->tables);
		if (has_table(r, name) || has_table(r, STR_LIT("...")))
			continue;
		if (len)
			r->tables[len++] = ',';
		if (len + name.len + sizeof(",...") > sizeof(r->tables))
			name = STR_LIT("...");
		memcpy(r->tables + len, name.p, name.len);
		r->tables[len + name.len] = '\0';
	}
}

void profile_record_add(struct profile_record *sum, const struct profile_record *r)
{
	if (*r->group)
		memcpy(sum->group, r->group, sizeof(sum->group));
	profile_record_wait(sum, r->wait, r->longest_wait_us);
	sum->wait_us += r->wait_us - r->longest_wait_us;
	sum->cpu_ms += r->cpu_ms;
	sum->spill_bytes += r->spill_bytes;
	sum->scan_bytes += r->scan_bytes;
	sum->remote_bytes += r->remote_bytes;
	sum->mem_bytes = MAX(sum->mem_bytes, r->mem_bytes);
	sum->cpu_cost = MAX(sum->cpu_cost, r->cpu_cost);
	sum->mem_cost = MAX(sum->mem_cost, r->mem_cost);
	sum->retries = MAX(sum->retries, r->retries); /* a statement's queries share their count */
	sum->cost += r->cost;
	sum->cache = r->cache; /* the main query ends last */
	sum->miss = r->miss;
	sum->digest = r->digest;
	profile_record_tables(sum, r->tables);
}

const char *profile_cache_name(enum profile_cache cache)
{
	static const char *const names[] = { "", "plan", "query", "result" };
	return names[cache];
}

void profile_record_miss(struct profile_record *r, enum profile_miss why)
{
	if (r->miss != PROFILE_MISS_NONE && why > r->miss)
		r->miss = why;
}

const char *profile_miss_name(enum profile_miss miss)
{
#define X(NAME, text) text,
	static const char *const names[] = { PROFILE_MISSES(X) };
#undef X
	return names[miss];
}

void profile_record_describe(const struct profile_record *r, json_t *profile)
{
	json_object_update_new(
		profile,
		json_pack("{s:s, s:I, s:I, s:I, s:I, s:I, s:s, s:o}", "wait_reason",
	                  admit_wait_name(r->wait), "cpu_ms", (json_int_t)r->cpu_ms, "mem_bytes",
	                  (json_int_t)r->mem_bytes, "spill_bytes", (json_int_t)r->spill_bytes,
	                  "scan_bytes", (json_int_t)r->scan_bytes, "remote_bytes",
	                  (json_int_t)r->remote_bytes, "cache", profile_cache_name(r->cache),
	                  "tables", data_json_string(r->tables, "?")));
}

#include "engine/executor/db/parsed.h"

#include <pthread.h>
#include <stdlib.h>

#include "lib/base/mem.h"

enum { ENTRIES_MAX = 1024, LARGEST_SHARE = 4 };

struct entry {
	char *sql;
	size_t len;
	duckdb_v2_sql_statement_handle statement;
};

struct duck_parsed {
	pthread_mutex_t lock;
	size_t n, text, text_max;
	struct entry entries[ENTRIES_MAX]; /* oldest first */
};

struct duck_parsed *duck_parsed_new(size_t text_max)
{
	struct duck_parsed *p = xcalloc(1, sizeof(*p));
	(void)pthread_mutex_init(&p->lock, NULL);
	p->text_max = text_max;
	return p;
}

static duckdb_v2_sql_statement_handle take_at(struct duck_parsed *p, size_t at)
{
	struct entry e = p->entries[at];
	memmove(p->entries + at, p->entries + at + 1, (--p->n - at) * sizeof(e));
	p->text -= e.len;
	free(e.sql);
	return e.statement;
}

static void destroy(duckdb_v2_sql_statement_handle statement)
{
	(void)duckdb_v2_sql_statement_destroy(&statement);
}

void duck_parsed_free(struct duck_parsed *p)
{
	while (p->n)
		destroy(take_at(p, p->n - 1));
	(void)pthread_mutex_destroy(&p->lock);
	free(p);
}

duckdb_v2_sql_statement_handle duck_parsed_take(struct duck_parsed *p, const char *sql)
{
	duckdb_v2_sql_statement_handle found = NULL;
	size_t len = strlen(sql);
	(void)pthread_mutex_lock(&p->lock);
	for (size_t i = p->n; !found && i-- > 0;)
		if (p->entries[i].len == len && memcmp(p->entries[i].sql, sql, len) == 0)
			found = take_at(p, i);
	(void)pthread_mutex_unlock(&p->lock);
	return found;
}

void duck_parsed_put(struct duck_parsed *p, const char *sql,
                     duckdb_v2_sql_statement_handle statement)
{
	size_t len = strlen(sql);
	if (len > p->text_max / LARGEST_SHARE) {
		destroy(statement);
		return;
	}
	(void)pthread_mutex_lock(&p->lock);
	while (p->n == ENTRIES_MAX || p->text + len > p->text_max)
		destroy(take_at(p, 0));
	p->entries[p->n++] = (struct entry){ xstrdup(sql), len, statement };
	p->text += len;
	(void)pthread_mutex_unlock(&p->lock);
}

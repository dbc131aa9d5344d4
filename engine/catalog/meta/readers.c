#include "engine/catalog/meta/readers.h"

#include "engine/catalog/meta/forward.h"
#include "engine/catalog/state/frontends.h"
#include "engine/catalog/state/meta_priv.h"
#include "lib/data/json.h"

/* A horizon maps table ids and these keys to indexes of the log. */
#define ALL_TABLES "all"
#define OLDEST "oldest"

enum { ASK_MS = 3000, KEY_MAX = 24 };

void meta_reader_begin(struct meta *m, struct meta_reader *r)
{
	meta_reader_end(r);
	*r = (struct meta_reader){ m, .link = &m->readers, .index = meta_last_applied(m),
		                   .n_tables = SIZE_MAX };
	pthread_mutex_lock(&m->readers_lock);
	r->next = m->readers;
	if (r->next)
		r->next->link = &r->next;
	m->readers = r;
	pthread_mutex_unlock(&m->readers_lock);
}

void meta_reader_narrow(struct meta_reader *r, const int64_t *tables, size_t n)
{
	if (!r->meta || n > META_READER_TABLES)
		return;
	pthread_mutex_lock(&r->meta->readers_lock);
	for (r->n_tables = 0; r->n_tables < n; r->n_tables++)
		r->tables[r->n_tables] = tables[r->n_tables];
	pthread_mutex_unlock(&r->meta->readers_lock);
}

void meta_reader_end(struct meta_reader *r)
{
	struct meta *m = TAKE_PTR(r->meta);
	if (!m)
		return;
	pthread_mutex_lock(&m->readers_lock);
	*r->link = r->next;
	if (r->next)
		r->next->link = r->link;
	pthread_mutex_unlock(&m->readers_lock);
}

static const char *key_of(int64_t table, char out[KEY_MAX])
{
	(void)snprintf(out, KEY_MAX, "t%lld", (long long)table);
	return out;
}

static void lower(json_t *horizon, const char *key, int64_t index)
{
	if (index < data_get_int(horizon, key, INT64_MAX))
		json_object_set_new(horizon, key, json_integer(index));
}

static json_t *own_horizon(struct meta *m)
{
	char key[KEY_MAX];
	/* Read first: a reader that registers after the walk sees at least this. */
	json_t *horizon = json_pack("{s:I}", ALL_TABLES, (json_int_t)meta_last_applied(m));
	pthread_mutex_lock(&m->readers_lock);
	for (const struct meta_reader *r = m->readers; r; r = r->next) {
		if (r->n_tables)
			lower(horizon, OLDEST, r->index);
		if (r->n_tables > META_READER_TABLES)
			lower(horizon, ALL_TABLES, r->index);
		else
			for (size_t i = 0; i < r->n_tables; i++)
				lower(horizon, key_of(r->tables[i], key), r->index);
	}
	pthread_mutex_unlock(&m->readers_lock);
	return horizon;
}

int meta_readers_report(struct meta *m, const json_t *p, json_t **ret_r, struct err *err)
{
	(void)p;
	(void)err;
	*ret_r = own_horizon(m);
	return 0;
}

struct survey {
	json_t *horizon;
	int missing;
};

static bool add_answer(void *arg, const json_t *r)
{
	struct survey *s = arg;
	const char *key;
	json_t *index;
	json_object_foreach((json_t *)(uintptr_t)r, key, index)
		lower(s->horizon, key, json_integer_value(index));
	s->missing -= json_object_get(r, ALL_TABLES) != NULL;
	return false;
}

static struct survey ask_all(struct meta *m)
{
	autofree struct meta_frontend *all = xcalloc(META_FRONTENDS_MAX, sizeof(*all));
	_cleanup_json_ json_t *question = json_object();
	struct survey s = { own_horizon(m), 0 };
	meta_ask_others(m, "readers", question, deadline_in(ASK_MS), add_answer, &s);
	for (size_t i = 0, n = meta_frontends(m, all); i < n; i++)
		s.missing += !all[i].self && all[i].id;
	return s;
}

json_t *meta_readers_horizon(struct meta *m)
{
	const struct survey s = ask_all(m);
	if (s.missing) {
		json_decref(s.horizon);
		return NULL;
	}
	return s.horizon;
}

int64_t meta_horizon_of(const json_t *horizon, int64_t table)
{
	char key[KEY_MAX];
	int64_t all = data_get_int(horizon, ALL_TABLES, 0),
		own = data_get_int(horizon, key_of(table, key), all);
	return own < all ? own : all;
}

bool meta_readers_before(struct meta *m, int64_t index)
{
	_cleanup_json_ json_t *horizon = ask_all(m).horizon;
	return data_get_int(horizon, OLDEST, INT64_MAX) < index;
}

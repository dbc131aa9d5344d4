#include "engine/scheduler/profile/profile.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "engine/scheduler/profile/cause.h"
#include "engine/scheduler/profile/private.h"
#include "lib/base/buf.h"
#include "lib/base/clock.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

/* By atomic_load(): gcc reads an _Atomic subscript as if it were a plain one. */
static const char *const phases[PROFILE_PHASES] = { "Planning", "Queued", "Running", "Sending" };
static const char *const took[PROFILE_PHASES] = { "plan_ms", "queue_ms", "run_ms", "send_ms" };

struct kept {
	struct profile_row row;
	char *text;
	size_t size;
	char *own_text; /* with the private error; NULL: the same */
};

struct profiles {
	pthread_mutex_t lock;
	struct profile_run *live;
	struct kept *ring;
	size_t capacity, bytes_max;
	size_t first, n; /* of the ring: the oldest, how many */
	size_t bytes;
	struct profile_fallback fallbacks[PROFILE_FALLBACKS_MAX];
	size_t n_fallbacks;
};

struct profiles *profile_open(size_t capacity)
{
	struct profiles *p = xcalloc(1, sizeof(*p));
	p->capacity = capacity;
	p->bytes_max =
		(capacity + PROFILE_RETAINED_MAX - 1) / PROFILE_RETAINED_MAX * PROFILE_BYTES_MAX;
	p->ring = xcalloc(capacity + 1, sizeof(*p->ring));
	pthread_mutex_init(&p->lock, NULL);
	return p;
}

static void drop_oldest(struct profiles *p)
{
	struct kept *k = &p->ring[p->first];
	p->bytes -= k->size;
	free(k->text);
	free(k->own_text);
	*k = (struct kept){ 0 };
	p->first = (p->first + 1) % p->capacity;
	p->n--;
}

void profile_close(struct profiles *p)
{
	if (!p)
		return;
	while (p->n)
		drop_oldest(p);
	pthread_mutex_destroy(&p->lock);
	free(p->ring);
	free(p);
}

/* ---- a query that runs ---- */

void profile_begin(struct profiles *p, struct profile_run *r)
{
	r->start_ts = clock_real_ms();
	r->began_us = r->at_us = clock_mono_us();
	if (!p)
		return;
	pthread_mutex_lock(&p->lock);
	r->next = p->live;
	if (r->next)
		r->next->prev = r;
	p->live = r;
	pthread_mutex_unlock(&p->lock);
}

void profile_enter(struct profile_run *r, enum profile_phase phase)
{
	int64_t now = clock_mono_us();
	r->took_us[atomic_load(&r->phase)] += now - r->at_us;
	r->at_us = now;
	r->phase = (int)phase;
}

int64_t profile_age_ms(const struct profile_run *r)
{
	return (clock_mono_us() - r->began_us) / 1000;
}

void profile_set_stages(struct profiles *p, struct profile_run *r, json_t *stages)
{
	if (!p || (!stages && !r->stages)) { /* only this thread changes it */
		json_decref(stages);
		return;
	}
	pthread_mutex_lock(&p->lock);
	json_t *before = r->stages;
	r->stages = stages;
	pthread_mutex_unlock(&p->lock);
	json_decref(before);
}

void profile_progress(struct profiles *p, struct profile_run *r, const size_t *done, size_t n)
{
	if (!p || !r->stages)
		return;
	pthread_mutex_lock(&p->lock);
	for (size_t i = 0; i < n; i++)
		json_object_set_new(json_array_get(r->stages, i), "done",
		                    json_integer((json_int_t)done[i]));
	pthread_mutex_unlock(&p->lock);
}

/* ---- what is told of it ---- */

/* At most max bytes of a user's text, whole characters; JSON takes UTF-8 only. */
static json_t *text_part(struct str s, size_t max)
{
	bool cut = s.len > max;
	s.len = cut ? max : s.len;
	json_t *j = json_stringn(s.p ? s.p : "", s.len);
	for (size_t off = 1; cut && !j && off < 4 && off < s.len; off++)
		j = json_stringn(s.p, s.len - off);
	if (j)
		return j;
	autofree char *plain = str_dup(s);
	for (size_t i = 0; i < s.len; i++)
		plain[i] = plain[i] & 0x80 ? '?' : plain[i];
	return json_stringn(plain, s.len);
}

static json_t *text_json(struct str s)
{
	return text_part(s, PROFILE_SQL_MAX);
}

static void fill_row(const struct profile_run *r, const char *state, const json_t *stages,
                     struct profile_row *row)
{
	*row = (struct profile_row){ .state = state,
		                     .start_ts = r->start_ts,
		                     .scanned = r->scan.rows,
		                     .to_scan = r->scan.total,
		                     .total_ms = profile_age_ms(r) };
	(void)snprintf(row->query_id, sizeof(row->query_id), "%s", r->query_id);
	(void)snprintf(row->user, sizeof(row->user), "%s", r->user);
	_cleanup_json_ json_t *sql = text_part(r->sql, sizeof(row->sql));
	autofree char *text =
		xasprintf("%s%s%s%s", r->into ? "INSERT INTO " : "", r->into ? r->into : "",
	                  r->into ? " " : "", json_string_value(sql));
	size_t len = strnlen(text, sizeof(row->sql) - 1);
	while (text[len] && len && (text[len] & 0xC0) == 0x80)
		len--; /* not inside a character */
	memcpy(row->sql, text, len);
	size_t i;
	json_t *s;
	json_array_foreach(stages, i, s)
	{
		row->tasks += (size_t)data_get_int(s, "tasks", 0);
		row->done += (size_t)data_get_int(s, "done", 0);
	}
}

/* stages: borrowed. */
static char *document(const struct profile_run *r, const struct profile_row *row,
                      const struct profile_end *end, const json_t *stages)
{
	_cleanup_json_ json_t *j =
		json_pack("{s:s, s:o, s:o, s:o, s:s, s:I, s:I}", "query_id", row->query_id, "user",
	                  text_json(str_of(r->user)), "db", text_json(str_of(r->db ? r->db : "")),
	                  "sql", text_json(r->sql), "state", row->state, "start_ts",
	                  (json_int_t)row->start_ts, "total_ms", (json_int_t)row->total_ms);
	for (size_t i = 0; i < PROFILE_PHASES; i++)
		json_object_set_new(j, took[i], json_integer(r->took_us[i] / 1000));
	json_object_set_new(j, "queue_us", json_integer(r->took_us[PROFILE_QUEUED]));
	if (r->sql.len >= PROFILE_SQL_MAX)
		json_object_set_new(j, "sql_truncated", json_true());
	if (r->into)
		json_object_set_new(j, "into", text_json(str_of(r->into)));
	if (end)
		profile_record_describe(&r->record, j);
	if (end && end->error)
		json_object_set_new(j, "error", text_json(str_of(end->error)));
	if (end && end->group)
		json_object_set_new(j, "group", text_json(str_of(end->group)));
	if (end && end->cost)
		json_object_set(j, "cost", end->cost);
	if (end && end->retries) {
		json_int_t attempts = 1;
		for (void *at = json_object_iter(end->retries); at;
		     at = json_object_iter_next(end->retries, at))
			attempts += json_integer_value(json_object_iter_value(at));
		json_object_set_new(j, "attempts", json_integer(attempts));
		json_object_set(j, "retries", end->retries);
	}
	if (end && end->steps)
		json_object_set(j, "steps", end->steps);
	if (end && end->fallback)
		json_object_set_new(j, "fallback", text_json(str_of(end->fallback)));
	json_object_set_new(j, "stages", stages ? json_deep_copy(stages) : json_array());
	autofree char *cause = end ? profile_cause(j) : NULL;
	if (cause)
		json_object_set_new(j, "cause", text_json(str_of(cause)));
	return data_json_text(j);
}

static void keep(struct profiles *p, const struct kept *k)
{
	if (!p->capacity) {
		free(k->text);
		free(k->own_text);
		return;
	}
	while (p->n && (p->n == p->capacity || p->bytes + k->size > p->bytes_max))
		drop_oldest(p);
	p->ring[(p->first + p->n++) % p->capacity] = *k;
	p->bytes += k->size;
}

static void count_fallback(struct profiles *p, const char *reason)
{
	size_t i = 0;
	while (i < p->n_fallbacks && strcmp(p->fallbacks[i].reason, reason) != 0)
		i++;
	if (i == PROFILE_FALLBACKS_MAX)
		i--; /* "other" */
	struct profile_fallback *f = &p->fallbacks[i];
	if (i == p->n_fallbacks) {
		p->n_fallbacks++;
		(void)snprintf(f->reason, sizeof(f->reason), "%s",
		               i + 1 < PROFILE_FALLBACKS_MAX ? reason : "other");
	}
	f->queries++;
}

static void finish(struct profiles *p, struct profile_run *r, struct profile_end *end,
                   bool hide_error)
{
	struct kept k = { 0 };
	profile_enter(r, (enum profile_phase)atomic_load(&r->phase));
	if (p && end->keep) {
		fill_row(r, end->error ? "Error" : "Finished", end->stages, &k.row);
		struct profile_end shown = *end;
		if (hide_error) {
			k.own_text = document(r, &k.row, end, end->stages);
			shown.error = "The message can quote data, so only the statement's user "
				      "and root see it";
		}
		k.text = document(r, &k.row, &shown, end->stages);
		k.size = strlen(k.text) + 1 + str_of(k.own_text).len;
	}
	json_decref(end->stages);
	end->stages = NULL;
	if (!p)
		return;
	pthread_mutex_lock(&p->lock);
	if (r->prev)
		r->prev->next = r->next;
	else
		p->live = r->next;
	if (r->next)
		r->next->prev = r->prev;
	if (k.text)
		keep(p, &k);
	if (end->fallback)
		count_fallback(p, end->fallback);
	pthread_mutex_unlock(&p->lock);
	json_decref(r->stages);
	r->stages = NULL;
}

void profile_end(struct profiles *p, struct profile_run *r, struct profile_end *end)
{
	finish(p, r, end, false);
}

void profile_end_private(struct profiles *p, struct profile_run *r, struct profile_end *end)
{
	finish(p, r, end, true);
}

/* ---- reading ---- */

static void plain_id(const char *id, char out[PROFILE_ID_MAX])
{
	size_t n = 0;
	for (; *id && n + 1 < PROFILE_ID_MAX; id++) {
		if (*id != '-')
			out[n++] = *id;
	}
	out[n] = '\0';
}

static char *text_for(struct profiles *p, const char *query_id, bool with_private)
{
	char id[PROFILE_ID_MAX], *text = NULL;
	plain_id(query_id, id);
	if (!p)
		return NULL;
	pthread_mutex_lock(&p->lock);
	for (const struct profile_run *r = p->live; r && !text; r = r->next) {
		struct profile_row row;
		if (strcmp(r->query_id, id) != 0)
			continue;
		fill_row(r, phases[atomic_load(&r->phase)], r->stages, &row);
		text = document(r, &row, NULL, r->stages);
	}
	for (size_t i = p->n; i-- > 0 && !text;) {
		const struct kept *k = &p->ring[(p->first + i) % p->capacity];
		if (strcmp(k->row.query_id, id) == 0)
			text = xstrdup(k->own_text && with_private ? k->own_text : k->text);
	}
	pthread_mutex_unlock(&p->lock);
	return text;
}

char *profile_text(struct profiles *p, const char *query_id)
{
	return text_for(p, query_id, false);
}

char *profile_private_text(struct profiles *p, const char *query_id)
{
	return text_for(p, query_id, true);
}

bool profile_is_of(struct profiles *p, const char *query_id, const char *user)
{
	char id[PROFILE_ID_MAX];
	bool is = false;
	plain_id(query_id, id);
	if (!p)
		return false;
	pthread_mutex_lock(&p->lock);
	for (const struct profile_run *r = p->live; r; r = r->next)
		is = is || (strcmp(r->query_id, id) == 0 && strcmp(r->user, user) == 0);
	for (size_t i = 0; i < p->n; i++) {
		const struct profile_row *row = &p->ring[(p->first + i) % p->capacity].row;
		is = is || (strcmp(row->query_id, id) == 0 && strcmp(row->user, user) == 0);
	}
	pthread_mutex_unlock(&p->lock);
	return is;
}

size_t profile_count(struct profiles *p)
{
	if (!p)
		return 0;
	pthread_mutex_lock(&p->lock);
	size_t n = p->n;
	for (const struct profile_run *r = p->live; r; r = r->next)
		n++;
	pthread_mutex_unlock(&p->lock);
	return n;
}

size_t profile_list(struct profiles *p, int which, struct profile_row *out, size_t max)
{
	size_t n = 0;
	if (!p)
		return 0;
	pthread_mutex_lock(&p->lock);
	const struct profile_run *r = which & PROFILE_LIVE ? p->live : NULL;
	for (; r && n < max; r = r->next)
		fill_row(r, phases[atomic_load(&r->phase)], r->stages, &out[n++]);
	for (size_t i = which & PROFILE_ENDED ? p->n : 0; i-- > 0 && n < max;)
		out[n++] = p->ring[(p->first + i) % p->capacity].row;
	pthread_mutex_unlock(&p->lock);
	return n;
}

size_t profile_fallbacks(struct profiles *p, struct profile_fallback out[PROFILE_FALLBACKS_MAX])
{
	if (!p)
		return 0;
	pthread_mutex_lock(&p->lock);
	size_t n = p->n_fallbacks;
	memcpy(out, p->fallbacks, n * sizeof(*out));
	pthread_mutex_unlock(&p->lock);
	return n;
}

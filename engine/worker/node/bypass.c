#include "engine/worker/node/bypass.h"

#include "lib/base/invariant.h"

enum { SLOTS = 16 };

struct slot {
	const struct node_object *object; /* NULL: empty */
	struct s3_range range;
	char *bytes; /* NULL while they are downloaded */
};

struct node_bypass {
	pthread_mutex_t lock;
	pthread_cond_t loaded;
	struct slot slots[SLOTS];
	size_t next;
};

struct node_bypass *node_bypass_new(void)
{
	struct node_bypass *b = xmalloc(sizeof(*b));
	*b = (struct node_bypass){ .lock = PTHREAD_MUTEX_INITIALIZER,
		                   .loaded = PTHREAD_COND_INITIALIZER };
	return b;
}

void node_bypass_free(struct node_bypass *b)
{
	for (size_t i = 0; b && i < SLOTS; i++)
		free(b->slots[i].bytes);
	free(b);
}

static const struct slot *find(const struct node_bypass *b, const struct node_object *o,
                               struct s3_range r)
{
	for (const struct slot *s = b->slots; s < b->slots + SLOTS; s++)
		if (s->object == o && s->range.at <= r.at && r.end <= s->range.end)
			return s;
	return NULL;
}

/* NULL: all slots are loading. */
static struct slot *claim(struct node_bypass *b, const struct node_object *o, struct s3_range r)
{
	for (size_t i = 0; i < SLOTS; i++) {
		struct slot *s = &b->slots[b->next++ % SLOTS];
		if (s->object && !s->bytes)
			continue;
		free(s->bytes);
		*s = (struct slot){ o, r, NULL };
		return s;
	}
	return NULL;
}

int node_bypass_read(struct node_bypass *b, struct node_download *d, struct s3_range around,
                     struct s3_range range, char *to, struct err *err)
{
	const size_t len = (size_t)(range.end - range.at);
	const struct slot *found;
	INVARIANT(around.at <= range.at && range.end <= around.end, err);
	int rc = d->object->uncached
	                 ? STORE_CACHE_FULL
	                 : node_download_ahead(
				   d, &(struct exec_holes){ .ranges = { &around, 1, 1 } }, err);
	if (rc != STORE_CACHE_FULL && rc != -ENOSPC)
		return rc < 0 ? rc : node_download_read(d, range, to, err);
	pthread_mutex_lock(&b->lock);
	while ((found = find(b, d->object, range)) && !found->bytes)
		pthread_cond_wait(&b->loaded, &b->lock);
	if (found)
		memcpy(to, found->bytes + (range.at - found->range.at), len);
	struct slot *own = found ? NULL : claim(b, d->object, around);
	pthread_mutex_unlock(&b->lock);
	if (!own)
		return found ? 0 : node_download_read(d, range, to, err);
	autofree char *bytes = xmalloc((size_t)(around.end - around.at));
	rc = node_download_read(d, around, bytes, err);
	if (rc == 0)
		memcpy(to, bytes + (range.at - around.at), len);
	pthread_mutex_lock(&b->lock);
	*own = rc == 0 ? (struct slot){ d->object, around, TAKE_PTR(bytes) } : (struct slot){ 0 };
	pthread_cond_broadcast(&b->loaded);
	pthread_mutex_unlock(&b->lock);
	return rc;
}

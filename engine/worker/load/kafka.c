/* Reads Kafka partitions from the offsets that the FE names. Consumers join no group: the catalog holds the offsets. */
#include "engine/common/formats/records.h"
#include "engine/worker/load/kafka_priv.h"
#include "engine/worker/load/pull.h"
#include "lib/base/fd.h"
#include "lib/base/map.h"
#include "lib/data/json.h"

enum {
	CONSUMERS_MAX = 256,
	IDLE_MS = 60000,
	SAMPLE_MS = 15000,
	EMPTY_MS = 1000,
	POLL_MESSAGES = 4096,
	WRITE_BYTES = 256 * 1024,
	BATCH_BYTES = 128 * 1024 * 1024,
};

struct partition {
	bool started, sampled;
	int64_t next, timestamp;
	struct node_kafka_anchor last;
};

struct batch {
	FILE *file; /* NULL: not begun */
	char *buffer;
	int64_t messages, tombstones, bytes;
	struct err err;
};

struct consumer {
	struct node_kafka_client reader, sampler;
	struct node_kafka_decoder *decoder;
	VEC(struct partition) partitions; /* by id */
	json_t *offsets;                  /* of those that are started, after the last batch */
	char *dir, batch[RPC_ID_LEN + 1];
	int64_t used_ms, batch_rows;
	struct batch next;
	pthread_t prefetcher; /* fills the next batch while the last one is loaded */
	atomic_bool prefetches;
};

struct node_kafka {
	pthread_mutex_t lock;
	struct map *idle; /* a task takes its consumer out */
};

static void stop_prefetch(struct consumer *c)
{
	if (atomic_exchange(&c->prefetches, false))
		(void)pthread_join(c->prefetcher, NULL);
}

static int batch_close(struct batch *b)
{
	int rc = b->file ? fclose(b->file) : 0;
	free(b->buffer);
	*b = (struct batch){ 0 };
	return rc;
}

static void consumer_free(void *arg)
{
	struct consumer *c = arg;
	if (!c)
		return;
	stop_prefetch(c);
	(void)batch_close(&c->next);
	for (size_t i = 0; i < c->partitions.n; i++)
		if (c->partitions.v[i].started)
			(void)rd_kafka_consume_stop(c->reader.topic, (int32_t)i);
	node_kafka_close(&c->reader);
	node_kafka_close(&c->sampler);
	node_kafka_decoder_free(c->decoder);
	store_spill_scratch_free(c->dir);
	vec_free(&c->partitions);
	json_decref(c->offsets);
	free(c);
}

struct node_kafka *node_kafka_new(void)
{
	struct node_kafka *k = xmalloc(sizeof(*k));
	*k = (struct node_kafka){ PTHREAD_MUTEX_INITIALIZER, map_new(consumer_free) };
	return k;
}

void node_kafka_free(struct node_kafka *k)
{
	if (k)
		map_free(k->idle);
	free(k);
}

void node_kafka_expire(struct node_kafka *k)
{
	struct consumer *old = NULL;
	const char *name;
	void *c;
	(void)pthread_mutex_lock(&k->lock);
	for (size_t at = 0; !old && map_next(k->idle, &at, &name, &c);)
		if (clock_mono_ms() - ((struct consumer *)c)->used_ms > IDLE_MS)
			old = map_take(k->idle, name);
	(void)pthread_mutex_unlock(&k->lock);
	consumer_free(old);
}

static struct consumer *consumer_new(struct node_ctx *ctx, const json_t *request)
{
	struct consumer *c = xcalloc(1, sizeof(*c));
	c->sampler.samples = true;
	c->decoder = node_kafka_decoder_new(request);
	c->dir = TAKE_PTR(ctx->scratch);
	return c;
}

static int start(struct consumer *c, json_t *offsets, struct err *err)
{
	for (void *at = json_object_iter(offsets); at; at = json_object_iter_next(offsets, at)) {
		uint64_t id;
		int64_t offset = json_integer_value(json_object_iter_value(at));
		if (str_to_u64(str_of(json_object_iter_key(at)), &id) < 0 ||
		    id >= NODE_KAFKA_PARTITIONS_MAX)
			return err_set(err, -EINVAL, "Invalid Kafka partition");
		if (rd_kafka_consume_start_queue(c->reader.topic, (int32_t)id, offset,
		                                 c->reader.queue) < 0)
			return node_kafka_failed(&c->reader, rd_kafka_last_error(), err);
		while (c->partitions.n <= id)
			vec_push(&c->partitions, (struct partition){ 0 });
		c->partitions.v[id] = (struct partition){ .started = true, .next = offset };
	}
	return 0;
}

static int64_t high_watermark(const struct consumer *c, size_t partition)
{
	int64_t low, high = -1;
	(void)rd_kafka_get_watermark_offsets(c->reader.handle, rd_kafka_topic_name(c->reader.topic),
	                                     (int32_t)partition, &low, &high);
	return high;
}

static int add_frame(struct batch *b, const rd_kafka_message_t *m, struct str row, bool rejected,
                     struct err *err)
{
	const struct records_frame frame = { m->offset, m->partition, row.len & INT32_MAX,
		                             rejected };
	b->messages++;
	b->bytes += (int64_t)row.len;
	if (!fwrite_unlocked(&frame, sizeof(frame), 1, b->file) ||
	    !fwrite_unlocked(row.p, row.len, 1, b->file))
		return err_errno(err, "could not store Kafka messages");
	return 0;
}

static int add_message(struct consumer *c, const rd_kafka_message_t *m, struct batch *b,
                       struct err *err)
{
	struct partition *p =
		(size_t)m->partition < c->partitions.n ? &c->partitions.v[m->partition] : NULL;
	if (p && node_kafka_out_of_range(m))
		return err_set(err, -EINVAL,
		               "partition %d, offset %lld: Offset out of range: its messages were "
		               "deleted, or the topic was recreated; " NODE_KAFKA_SEEK,
		               m->partition, (long long)p->next);
	if (!p || (m->err && m->err != RD_KAFKA_RESP_ERR__PARTITION_EOF))
		return node_kafka_failed(&c->reader, m->err, err);
	if (m->offset < p->next)
		return 0;
	p->next = m->offset + !m->err; /* the end of a partition may follow transaction markers */
	if (m->err)
		return 0;
	struct str row = { m->payload, m->len };
	int rc = node_kafka_decode(c->decoder, &row, err);
	if (rc < 0)
		return err_wrap(err, "partition %d, offset %lld", m->partition,
		                (long long)m->offset);
	if (rc == NODE_KAFKA_TOMBSTONE) {
		b->tombstones++;
		return 0;
	}
	p->timestamp = rd_kafka_message_timestamp(m, NULL);
	const struct str former = rc == 0 ? node_kafka_former_row(c->decoder) : STR_LIT("");
	if (former.len && add_frame(b, m, former, false, err) < 0)
		return err->code;
	return add_frame(b, m, row, rc == NODE_KAFKA_REJECTED, err);
}

static bool is_behind(const struct consumer *c)
{
	for (size_t i = 0; i < c->partitions.n; i++)
		if (c->partitions.v[i].started && high_watermark(c, i) > c->partitions.v[i].next)
			return true;
	return false;
}

static void note_positions(struct consumer *c, json_t *answer)
{
	for (size_t i = 0; i < c->partitions.n; i++) {
		const struct partition *p = &c->partitions.v[i];
		if (!p->started)
			continue;
		int64_t high = high_watermark(c, i);
		node_kafka_set(answer, "offsets", i, json_integer(p->next));
		if (high >= 0)
			node_kafka_set(answer, "high", i, json_integer(high));
		if (p->timestamp > 0)
			node_kafka_set(answer, "timestamps", i, json_integer(p->timestamp));
	}
	json_decref(c->offsets);
	c->offsets = json_deep_copy(json_object_get(answer, "offsets"));
}

static bool is_full(const struct consumer *c)
{
	return c->next.messages >= c->batch_rows || c->next.bytes >= BATCH_BYTES;
}

/* Messages arrive in runs of one partition, and only the last of a run is hashed. next may be NULL. */
static void release_message(struct consumer *c, rd_kafka_message_t *m,
                            const rd_kafka_message_t *next)
{
	if (!m)
		return;
	if (!m->err && (size_t)m->partition < c->partitions.n &&
	    (!next || next->err || next->partition != m->partition))
		c->partitions.v[m->partition].last = node_kafka_anchor_of(m);
	rd_kafka_message_destroy(m);
}

/* Returns the number of messages and events. */
static int drain_queue(struct consumer *c)
{
	rd_kafka_message_t *previous = NULL;
	int n = 0;
	for (rd_kafka_message_t *m;
	     !c->next.err.code && n < POLL_MESSAGES && !is_full(c) &&
	     (m = rd_kafka_consume_queue(c->reader.queue, n ? 0 : NODE_KAFKA_POLL_MS));
	     n++) {
		(void)add_message(c, m, &c->next, &c->next.err);
		release_message(c, previous, m);
		previous = m;
	}
	release_message(c, previous, NULL);
	return n;
}

/* Adds to the next batch until it is full or has caught up. A failure stays in the batch. */
static void fill(struct consumer *c, struct deadline by, bool (*should_stop)(void *), void *arg)
{
	struct batch *b = &c->next;
	struct deadline idle = deadline_in(EMPTY_MS);
	if (!b->file) {
		autofree char *path = xasprintf("%s/next", c->dir);
		b->file = fopen(path, "we");
		if (!b->file) {
			(void)err_errno(&b->err, "%s", path);
			return;
		}
		(void)setvbuf(b->file, b->buffer = xmalloc(WRITE_BYTES), _IOFBF, WRITE_BYTES);
	}
	do
		idle = drain_queue(c) ? deadline_in(EMPTY_MS) : idle;
	while (!b->err.code && !is_full(c) && (is_behind(c) || (!b->messages && !c->offsets)) &&
	       !deadline_passed(deadline_min(by, idle)) && !should_stop(arg));
}

static bool prefetch_stops(void *arg)
{
	return !((struct consumer *)arg)->prefetches;
}

static void *prefetch(void *arg)
{
	fill(arg, deadline_in(IDLE_MS), prefetch_stops, arg);
	return NULL;
}

/* The committed anchor is checked if the partition has advanced, and once for each consumer, unless the partition is offline.
 * A partition from which no message was read is anchored before its position. */
static struct node_kafka_anchor anchor_to_read(const struct consumer *c, const json_t *request,
                                               size_t id)
{
	const struct partition *p = &c->partitions.v[id];
	if (!p->started)
		return (struct node_kafka_anchor){ .offset = -1 };
	bool advanced = p->next != json_integer_value(node_kafka_get(request, "offsets", id));
	int64_t offset = data_get_int(node_kafka_get(request, "anchors", id), "0",
	                              p->last.digest ? -1 : p->next - 1);
	bool wanted =
		offset >= 0 && (advanced || (!p->sampled && high_watermark(c, id) >= p->next));
	return (struct node_kafka_anchor){ .offset = wanted ? offset : -1, .wanted = wanted };
}

/* Runs after the batch was read: if the old messages are still in place, the batch came from the same log. */
static int check_anchors(struct consumer *c, const json_t *request, json_t *answer, struct err *err)
{
	size_t n = c->partitions.n;
	autofree struct node_kafka_anchor *found = xcalloc(n + 1, sizeof(*found));
	for (size_t i = 0; i < n; i++)
		found[i] = anchor_to_read(c, request, i);
	if (node_kafka_connect(&c->sampler, request, err) < 0 ||
	    node_kafka_sample(&c->sampler, found, n, deadline_in(SAMPLE_MS), err) < 0)
		return err->code;
	for (size_t i = 0; i < n; i++) {
		struct partition *p = &c->partitions.v[i];
		const json_t *known = node_kafka_get(request, "anchors", i);
		/* Retention and compaction remove messages, but never replace one. */
		if (known && found[i].digest && found[i].digest != data_get_int(known, "1", 0))
			return err_set(err, -EINVAL,
			               "Kafka topic '%s' was recreated or truncated: partition %zu "
			               "has a different message at offset %lld; " NODE_KAFKA_SEEK,
			               data_text(request, "topic"), i, (long long)found[i].offset);
		p->sampled = known && (p->sampled || found[i].offset >= 0);
		const struct node_kafka_anchor *a = p->last.digest ? &p->last : &found[i];
		if (p->last.digest || (!known && a->offset >= 0))
			node_kafka_set(
				answer, "anchors", i,
				json_pack("[I, I]", (json_int_t)a->offset, (json_int_t)a->digest));
	}
	return 0;
}

static int consume(struct consumer *c, struct node_ctx *ctx, const json_t *request, json_t *answer,
                   struct err *err)
{
	autofree char *from = xasprintf("%s/next", c->dir), *to = xasprintf("%s/batch", c->dir);
	if (!c->offsets && start(c, json_object_get(request, "offsets"), err) < 0)
		return err->code;
	c->batch_rows = data_get_int(request, "rows", 0);
	fill(c, deadline_in(data_get_int(request, "consume_ms", 0)), ctx->should_stop, ctx->arg);
	if (c->next.err.code) {
		*err = c->next.err;
		return err->code;
	}
	if (json_object_get(request, "anchors") && check_anchors(c, request, answer, err) < 0)
		return err->code;
	note_positions(c, answer);
	json_object_set_new(answer, "tombstones", json_integer(c->next.tombstones));
	json_object_set_new(answer, "types", node_kafka_take_types(c->decoder));
	fd_random_hex(c->batch, RPC_ID_LEN / 2);
	json_object_update_new(answer,
	                       json_pack("{s:s, s:b, s:I, s:I}", "batch", c->batch, "full",
	                                 is_full(c), "messages", (json_int_t)c->next.messages,
	                                 "bytes", (json_int_t)c->next.bytes));
	return batch_close(&c->next) != 0 || rename(from, to) < 0
	               ? err_errno(err, "could not store Kafka messages")
	               : 0;
}

int node_kafka_read(struct node_ctx *c, const json_t *request, json_t *answer, struct err *err)
{
	struct node_kafka *k = c->node->kafka;
	const char *name = data_text(request, "consumer");
	const json_t *offsets = json_object_get(request, "offsets");
	(void)pthread_mutex_lock(&k->lock);
	struct consumer *own = map_take(k->idle, name);
	bool full = !own && map_count(k->idle) >= CONSUMERS_MAX;
	(void)pthread_mutex_unlock(&k->lock);
	if (full)
		return err_set(err, -EBUSY, "A worker has at most %d Kafka consumers",
		               CONSUMERS_MAX);
	if (own)
		stop_prefetch(own);
	if (own && own->offsets && offsets && !json_equal(own->offsets, offsets))
		consumer_free(TAKE_PTR(
			own)); /* its last batch was not committed, or partitions have changed */
	own = own ? own : consumer_new(c, request);
	int rc = node_kafka_connect(&own->reader, request, err);
	if (rc == 0)
		rc = offsets ? consume(own, c, request, answer, err)
		             : node_kafka_watermarks(&own->reader, request, answer, err);
	if (rc < 0) {
		consumer_free(own);
		return rc;
	}
	(void)rd_kafka_poll(own->reader.handle, 0);
	own->reader.failure.code = 0;
	own->used_ms = clock_mono_ms();
	own->prefetches = data_get_bool(answer, "full", false);
	if (own->prefetches && pthread_create(&own->prefetcher, NULL, prefetch, own) != 0)
		own->prefetches = false;
	(void)pthread_mutex_lock(&k->lock);
	map_put(k->idle, name, own);
	(void)pthread_mutex_unlock(&k->lock);
	return 0;
}

int node_kafka_take(struct node_kafka *k, const json_t *request, const char *path, bool *ret_typed,
                    struct err *err)
{
	(void)pthread_mutex_lock(&k->lock);
	const struct consumer *c = map_get(k->idle, data_text(request, "consumer"));
	autofree char *from =
		c && data_is(request, "batch", c->batch) ? xasprintf("%s/batch", c->dir) : NULL;
	*ret_typed = c && node_kafka_is_typed(c->decoder);
	bool moved = from && rename(from, path) == 0;
	(void)pthread_mutex_unlock(&k->lock);
	return moved ? 0
	             : err_set(err, -EIO, "the worker no longer has this batch of Kafka messages");
}

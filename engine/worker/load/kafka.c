/* Reads Kafka partitions from the offsets that the FE names. Consumers join no group: the catalog holds the offsets. */
#include <errno.h>

#include <librdkafka/rdkafka.h>

#include "engine/common/formats/records.h"
#include "engine/worker/load/pull.h"
#include "lib/base/fd.h"
#include "lib/base/map.h"
#include "lib/data/json.h"

enum {
	CONSUMERS_MAX = 256,
	PARTITIONS_MAX = 10000,
	IDLE_MS = 60000,
	ASK_MS = 5000,
	EMPTY_MS = 1000,
	POLL_MS = 20,
	POLL_MESSAGES = 4096,
	WRITE_BYTES = 256 * 1024,
	BATCH_BYTES = 128 * 1024 * 1024,
};

struct partition {
	bool started;
	int64_t next, timestamp;
};

struct batch {
	FILE *file; /* NULL: not begun */
	char *buffer;
	int64_t messages, bytes;
	struct err err;
};

struct consumer {
	rd_kafka_t *client;
	rd_kafka_topic_t *topic;
	rd_kafka_queue_t *queue;
	VEC(struct partition) partitions; /* by id */
	json_t *offsets;                  /* of those that are started, after the last batch */
	char *dir, batch[RPC_ID_LEN + 1];
	json_t *config;
	int64_t used_ms, batch_rows;
	struct batch next;
	pthread_t prefetcher; /* fills the next batch while the last one is loaded */
	atomic_bool prefetches;
	struct err failure; /* the last one that librdkafka reported */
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
			(void)rd_kafka_consume_stop(c->topic, (int32_t)i);
	if (c->queue)
		rd_kafka_queue_destroy(c->queue);
	if (c->topic)
		rd_kafka_topic_destroy(c->topic);
	if (c->client)
		rd_kafka_destroy(c->client);
	store_spill_scratch_free(c->dir);
	vec_free(&c->partitions);
	json_decref(c->offsets);
	json_decref(c->config);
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

static void on_error(rd_kafka_t *client, int code, const char *reason, void *arg)
{
	struct consumer *c = arg;
	(void)client;
	/* A broker that stops during the handshake fails the authentication too. */
	bool rejected = code == RD_KAFKA_RESP_ERR__AUTHENTICATION && !strstr(reason, "Local: ");
	if (code != RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN)
		(void)err_set(&c->failure, rejected ? -EINVAL : -EIO, "%s", reason);
}

static int consumer_open(struct consumer *c, struct node_ctx *ctx, const json_t *request,
                         struct err *err)
{
	char why[ERR_MSG_MAX] = "";
	bool valid = true;
	/* A queued message costs some 300 bytes beyond its size, so the queue is short and batches collect on disk. */
	json_t *config = c->config = json_pack(
		"{s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s}", "client.id", "roost",
		"enable.auto.commit", "false", "auto.commit.enable", "false", "auto.offset.reset",
		"error", "enable.partition.eof", "true", "fetch.wait.max.ms", "100",
		"queued.min.messages", "8192", "queued.max.messages.kbytes", "4096",
		"reconnect.backoff.max.ms", "1000", "log_level", "0");
	json_object_update_new(config, json_deep_copy(json_object_get(request, "config")));
	rd_kafka_conf_t *conf = rd_kafka_conf_new();
	rd_kafka_conf_set_opaque(conf, c);
	rd_kafka_conf_set_error_cb(conf, on_error);
	(void)rd_kafka_conf_set(conf, "fetch.queue.backoff.ms", "10", NULL,
	                        0); /* since librdkafka 2.2 */
	for (void *at = json_object_iter(config); valid && at;
	     at = json_object_iter_next(config, at))
		valid = rd_kafka_conf_set(conf, json_object_iter_key(at),
		                          data_str(json_object_iter_value(at)).p, why,
		                          sizeof(why)) == RD_KAFKA_CONF_OK;
	c->client = valid ? rd_kafka_new(RD_KAFKA_CONSUMER, conf, why, sizeof(why)) : NULL;
	if (!c->client) {
		rd_kafka_conf_destroy(conf);
		return err_set(err, -EINVAL, "Invalid Kafka property: %s", why);
	}
	c->queue = rd_kafka_queue_new(c->client);
	c->topic = rd_kafka_topic_new(c->client, data_text(request, "topic"), NULL);
	c->dir = TAKE_PTR(ctx->scratch);
	return c->topic ? 0 : err_set(err, -EINVAL, "Invalid kafka_topic");
}

static int failed(struct consumer *c, rd_kafka_resp_err_t code, struct err *err)
{
	(void)rd_kafka_poll(c->client, 0);
	bool fatal =
		c->failure.code == -EINVAL || code == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED;
	return err_set(err, fatal ? -EINVAL : -EIO, "Could not read Kafka topic '%s': %s",
	               rd_kafka_topic_name(c->topic),
	               c->failure.code ? c->failure.msg : rd_kafka_err2str(code));
}

static void set_number(json_t *answer, const char *name, size_t partition, int64_t value)
{
	autofree char *key = xasprintf("%zu", partition);
	if (!json_object_get(answer, name))
		json_object_set_new(answer, name, json_object());
	json_object_set_new(json_object_get(answer, name), key, json_integer(value));
}

static int watermarks(struct consumer *c, json_t *answer, struct err *err)
{
	const struct rd_kafka_metadata *metadata = NULL;
	rd_kafka_resp_err_t code = rd_kafka_metadata(c->client, 0, c->topic, &metadata, ASK_MS);
	if (code)
		return failed(c, code, err);
	code = metadata->topic_cnt ? metadata->topics->err : RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC;
	int n = code ? 0 : metadata->topics->partition_cnt;
	rd_kafka_metadata_destroy(metadata);
	if (n > PARTITIONS_MAX)
		return err_set(err, -EINVAL, "A topic may have at most %d partitions",
		               PARTITIONS_MAX);
	for (int high = 0; !code && high < 2; high++) {
		rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(n);
		for (int i = 0; i < n; i++)
			rd_kafka_topic_partition_list_add(list, rd_kafka_topic_name(c->topic), i)
				->offset = high ? RD_KAFKA_OFFSET_END : RD_KAFKA_OFFSET_BEGINNING;
		code = rd_kafka_offsets_for_times(c->client, list, ASK_MS);
		for (const rd_kafka_topic_partition_t *p = list->elems;
		     !code && p < list->elems + n; p++) {
			code = p->err || p->offset >= 0 ? p->err
			                                : RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE;
			set_number(answer, high ? "high" : "low", (size_t)p->partition, p->offset);
		}
		rd_kafka_topic_partition_list_destroy(list);
	}
	return code ? failed(c, code, err) : 0;
}

static int start(struct consumer *c, json_t *offsets, struct err *err)
{
	for (void *at = json_object_iter(offsets); at; at = json_object_iter_next(offsets, at)) {
		uint64_t id;
		int64_t offset = json_integer_value(json_object_iter_value(at));
		if (str_to_u64(str_of(json_object_iter_key(at)), &id) < 0 || id >= PARTITIONS_MAX)
			return err_set(err, -EINVAL, "Invalid Kafka partition");
		if (rd_kafka_consume_start_queue(c->topic, (int32_t)id, offset, c->queue) < 0)
			return failed(c, rd_kafka_last_error(), err);
		while (c->partitions.n <= id)
			vec_push(&c->partitions, (struct partition){ 0 });
		c->partitions.v[id] = (struct partition){ .started = true, .next = offset };
	}
	return 0;
}

static int add_message(struct consumer *c, const rd_kafka_message_t *m, struct batch *b,
                       struct err *err)
{
	struct partition *p =
		(size_t)m->partition < c->partitions.n ? &c->partitions.v[m->partition] : NULL;
	if (p && (m->err == RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET ||
	          m->err == RD_KAFKA_RESP_ERR_OFFSET_OUT_OF_RANGE))
		return err_set(err, -EINVAL,
		               "partition %d, offset %lld: Offset out of range; choose another "
		               "with ALTER ROUTINE LOAD",
		               m->partition, (long long)p->next);
	if (!p || (m->err && m->err != RD_KAFKA_RESP_ERR__PARTITION_EOF))
		return failed(c, m->err, err);
	if (m->offset < p->next)
		return 0;
	p->next = m->offset + !m->err; /* the end of a partition may follow transaction markers */
	if (m->err || !m->len)         /* a tombstone has no row */
		return 0;
	const struct records_frame frame = { m->offset, m->partition, (uint32_t)m->len };
	p->timestamp = rd_kafka_message_timestamp(m, NULL);
	b->messages++;
	b->bytes += (int64_t)m->len;
	if (!fwrite_unlocked(&frame, sizeof(frame), 1, b->file) ||
	    !fwrite_unlocked(m->payload, m->len, 1, b->file))
		return err_errno(err, "could not store Kafka messages");
	return 0;
}

static int64_t high_watermark(const struct consumer *c, size_t partition)
{
	int64_t low, high = -1;
	(void)rd_kafka_get_watermark_offsets(c->client, rd_kafka_topic_name(c->topic),
	                                     (int32_t)partition, &low, &high);
	return high;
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
		set_number(answer, "offsets", i, p->next);
		if (high >= 0)
			set_number(answer, "high", i, high);
		if (p->timestamp > 0)
			set_number(answer, "timestamps", i, p->timestamp);
	}
	json_decref(c->offsets);
	c->offsets = json_deep_copy(json_object_get(answer, "offsets"));
}

/* After its queue was full, librdkafka 2.0 sleeps for up to a second. Setting the same credentials wakes it without a request. */
static void resume_fetching(struct consumer *c)
{
	rd_kafka_error_destroy(rd_kafka_sasl_set_credentials(
		c->client, data_str(json_object_get(c->config, "sasl.username")).p,
		data_str(json_object_get(c->config, "sasl.password")).p));
}

static bool is_full(const struct consumer *c)
{
	return c->next.messages >= c->batch_rows || c->next.bytes >= BATCH_BYTES;
}

/* Returns the number of messages and events. */
static int drain_queue(struct consumer *c)
{
	int n = 0;
	for (rd_kafka_message_t *m; !c->next.err.code && n < POLL_MESSAGES && !is_full(c) &&
	                            (m = rd_kafka_consume_queue(c->queue, n ? 0 : POLL_MS));
	     n++) {
		(void)add_message(c, m, &c->next, &c->next.err);
		rd_kafka_message_destroy(m);
	}
	if (n)
		resume_fetching(c);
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
	note_positions(c, answer);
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
	int rc = own ? 0 : consumer_open(own = xcalloc(1, sizeof(*own)), c, request, err);
	if (rc == 0)
		rc = offsets ? consume(own, c, request, answer, err) : watermarks(own, answer, err);
	if (rc < 0) {
		consumer_free(own);
		return rc;
	}
	(void)rd_kafka_poll(own->client, 0);
	own->failure.code = 0;
	own->used_ms = clock_mono_ms();
	own->prefetches = data_get_bool(answer, "full", false);
	if (own->prefetches && pthread_create(&own->prefetcher, NULL, prefetch, own) != 0)
		own->prefetches = false;
	(void)pthread_mutex_lock(&k->lock);
	map_put(k->idle, name, own);
	(void)pthread_mutex_unlock(&k->lock);
	return 0;
}

int node_kafka_take(struct node_kafka *k, const json_t *request, const char *path, struct err *err)
{
	(void)pthread_mutex_lock(&k->lock);
	const struct consumer *c = map_get(k->idle, data_text(request, "consumer"));
	autofree char *from =
		c && data_is(request, "batch", c->batch) ? xasprintf("%s/batch", c->dir) : NULL;
	bool moved = from && rename(from, path) == 0;
	(void)pthread_mutex_unlock(&k->lock);
	return moved ? 0
	             : err_set(err, -EIO, "the worker no longer has this batch of Kafka messages");
}

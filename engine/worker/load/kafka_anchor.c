/* Anchors take the place of topic IDs (KIP-516), which librdkafka's consumer does not report. They also reveal a truncated log. */
#include "engine/worker/load/kafka_priv.h"

struct node_kafka_anchor node_kafka_anchor_of(const rd_kafka_message_t *m)
{
	/* The catalog stores digests, so this computation must not change. */
	uint64_t hash = (uint64_t)rd_kafka_message_timestamp(m, NULL);
	hash = str_hash((struct str){ m->key, m->key_len }, hash);
	hash = str_hash((struct str){ m->payload, m->len }, hash);
	return (struct node_kafka_anchor){ .offset = m->offset,
		                           .digest = (int64_t)(hash >> 2) + 1 };
}

/* m: the first message or event from the anchor's offset on. */
static rd_kafka_resp_err_t record(struct node_kafka_anchor *a, const rd_kafka_message_t *m)
{
	a->wanted = false;
	a->digest = !m->err && m->offset == a->offset ? node_kafka_anchor_of(m).digest : 0;
	bool ended = m->err == RD_KAFKA_RESP_ERR__PARTITION_EOF;
	if (ended && m->offset <= a->offset)
		a->offset = -1;
	return ended || node_kafka_out_of_range(m) ? RD_KAFKA_RESP_ERR_NO_ERROR : m->err;
}

int node_kafka_sample(struct node_kafka_client *c, struct node_kafka_anchor *all, size_t n,
                      struct deadline by, struct err *err)
{
	rd_kafka_resp_err_t code = RD_KAFKA_RESP_ERR_NO_ERROR;
	size_t left = 0;
	for (size_t i = 0; i < n; i++) {
		if (all[i].wanted && rd_kafka_consume_start_queue(c->topic, (int32_t)i,
		                                                  all[i].offset, c->queue) < 0) {
			code = rd_kafka_last_error();
			all[i].wanted = false;
		}
		left += all[i].wanted;
	}
	while (left && !code && !deadline_passed(by)) {
		rd_kafka_message_t *m = rd_kafka_consume_queue(c->queue, NODE_KAFKA_POLL_MS);
		if (!m)
			continue;
		if ((size_t)m->partition < n && all[m->partition].wanted) {
			code = record(&all[m->partition], m);
			(void)rd_kafka_consume_stop(c->topic, m->partition);
			left--;
		}
		rd_kafka_message_destroy(m);
	}
	for (size_t i = 0; i < n; i++)
		if (all[i].wanted)
			(void)rd_kafka_consume_stop(c->topic, (int32_t)i);
	if (code || left)
		return node_kafka_failed(c, code ? code : RD_KAFKA_RESP_ERR__TIMED_OUT, err);
	(void)rd_kafka_poll(c->handle, 0);
	c->failure.code = 0;
	return 0;
}

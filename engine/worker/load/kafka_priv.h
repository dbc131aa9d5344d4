/* The parts of a Kafka consumer. `request` is a task of pull.h. Thread: one at a time. -EINVAL is fatal; other failures may pass. */
#ifndef ROOST_ENGINE_NODE_KAFKA_PRIV_H
#define ROOST_ENGINE_NODE_KAFKA_PRIV_H

#include <errno.h>

#include <librdkafka/rdkafka.h>

#include "lib/data/json.h"
#include "lib/net/http_client.h"

enum { NODE_KAFKA_PARTITIONS_MAX = 10000, NODE_KAFKA_REQUEST_MS = 5000, NODE_KAFKA_POLL_MS = 20 };
#define NODE_KAFKA_SEEK "set kafka_partitions and kafka_offsets with ALTER ROUTINE LOAD"

struct node_kafka_client {
	rd_kafka_t *handle;
	rd_kafka_topic_t *topic;
	rd_kafka_queue_t *queue;
	bool samples;          /* it reads single messages; set before connecting */
	struct deadline renew; /* of its token */
	struct err failure;    /* the last one that librdkafka reported */
};

/* kafka_client.c. Connecting opens a zeroed client, and renews the token of an open one. Close it after a failure too. */
int node_kafka_connect(struct node_kafka_client *c, const json_t *request, struct err *err);
void node_kafka_close(struct node_kafka_client *c);
int node_kafka_failed(struct node_kafka_client *c, rd_kafka_resp_err_t code, struct err *err);
bool node_kafka_out_of_range(const rd_kafka_message_t *m);
int node_kafka_watermarks(struct node_kafka_client *c, const json_t *request, json_t *answer,
                          struct err *err);
/* message[name][partition]. Setting steals the value. */
json_t *node_kafka_get(const json_t *message, const char *name, size_t partition);
void node_kafka_set(json_t *message, const char *name, size_t partition, json_t *value);

/* kafka_login.c */
int node_kafka_login(struct node_kafka_client *c, const json_t *login, struct err *err);
/* The JSON response of a service that a job names. basic: "user:password", or NULL for those in the URL. */
int node_kafka_http(struct http_call call, const char *basic, json_t **ret, struct err *err);

/* kafka_anchor.c. An anchor identifies a partition's log by what it holds at one offset. */
struct node_kafka_anchor {
	int64_t offset;
	int64_t digest; /* 0: no message */
	bool wanted;
};
struct node_kafka_anchor node_kafka_anchor_of(const rd_kafka_message_t *m);
/* Reads the digests of the wanted anchors, which are indexed by partition. An offset that is not readable yet becomes -1. */
int node_kafka_sample(struct node_kafka_client *c, struct node_kafka_anchor *all, size_t n,
                      struct deadline by, struct err *err);

/* kafka_decode.c: Avro and change events as values of formats/typed.h. */
enum { NODE_KAFKA_TOMBSTONE = 1, NODE_KAFKA_REJECTED };
struct node_kafka_decoder *node_kafka_decoder_new(const json_t *request);
void node_kafka_decoder_free(struct node_kafka_decoder *d);
/* If not, messages stay as they are. */
bool node_kafka_is_typed(const struct node_kafka_decoder *d);
/* Replaces the message with its row, or with the reason for NODE_KAFKA_REJECTED. Both are valid until the next call. */
int node_kafka_decode(struct node_kafka_decoder *d, struct str *message, struct err *err);
/* After a message was decoded: the delete that must precede its row, because it changes the table's key; or empty. */
struct str node_kafka_former_row(struct node_kafka_decoder *d);
/* The TYPES (formats/logical.h) of the messages since the last call. */
json_t *node_kafka_take_types(struct node_kafka_decoder *d);

#endif

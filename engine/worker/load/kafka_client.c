/* A connection to a Kafka topic, and the offsets at which its partitions begin and end. */
#include "engine/worker/load/kafka_priv.h"
#include "lib/base/fd_bundle.h"

static void on_error(rd_kafka_t *client, int code, const char *reason, void *arg)
{
	struct node_kafka_client *c = arg;
	(void)client;
	/* A broker that stops during the handshake fails the authentication too. */
	bool rejected = code == RD_KAFKA_RESP_ERR__AUTHENTICATION && !strstr(reason, "Local: ");
	if (code != RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN)
		(void)err_set(&c->failure, rejected ? -EINVAL : -EIO, "%s", reason);
}

static void set_default_ca(json_t *config)
{
	const char *trusted = fd_bundle_ca_file();
	if (trusted && !json_object_get(config, "ssl.ca.pem") &&
	    !json_object_get(config, "ssl.ca.location") && !getenv("SSL_CERT_FILE") &&
	    !getenv("SSL_CERT_DIR"))
		json_object_set_new(config, "ssl.ca.location", json_string(trusted));
}

static int client_open(struct node_kafka_client *c, const json_t *request, struct err *err)
{
	char why[ERR_MSG_MAX] = "";
	bool valid = true;
	/* A queued message costs some 300 bytes beyond its size, so the queue is short and batches collect on disk. */
	_cleanup_json_ json_t *config = json_pack(
		"{s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s}", "client.id",
		"roost", "enable.auto.commit", "false", "auto.commit.enable", "false",
		"auto.offset.reset", "error", "enable.partition.eof", "true", "fetch.wait.max.ms",
		"100", "queued.min.messages", "8192", "queued.max.messages.kbytes", "4096",
		"fetch.queue.backoff.ms", "2", "enable.metrics.push", "false",
		"reconnect.backoff.max.ms", "1000", "log_level", "0");
	json_object_update_new(config, json_deep_copy(json_object_get(request, "config")));
	set_default_ca(config);
	if (c->samples)
		json_object_update_new(config, json_pack("{s:s, s:s}", "fetch.wait.max.ms", "10",
		                                         "max.partition.fetch.bytes", "16384"));
	rd_kafka_conf_t *conf = rd_kafka_conf_new();
	rd_kafka_conf_set_opaque(conf, c);
	rd_kafka_conf_set_error_cb(conf, on_error);
	for (void *at = json_object_iter(config); valid && at;
	     at = json_object_iter_next(config, at))
		valid = rd_kafka_conf_set(conf, json_object_iter_key(at),
		                          data_str(json_object_iter_value(at)).p, why,
		                          sizeof(why)) == RD_KAFKA_CONF_OK;
	c->handle = valid ? rd_kafka_new(RD_KAFKA_CONSUMER, conf, why, sizeof(why)) : NULL;
	if (!c->handle) {
		rd_kafka_conf_destroy(conf);
		return err_set(err, -EINVAL, "Invalid Kafka property: %s", why);
	}
	c->queue = rd_kafka_queue_new(c->handle);
	c->topic = rd_kafka_topic_new(c->handle, data_text(request, "topic"), NULL);
	return c->topic ? 0 : err_set(err, -EINVAL, "Invalid kafka_topic");
}

int node_kafka_failed(struct node_kafka_client *c, rd_kafka_resp_err_t code, struct err *err)
{
	(void)rd_kafka_poll(c->handle, 0);
	bool fatal =
		c->failure.code == -EINVAL || code == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED;
	return err_set(err, fatal ? -EINVAL : -EIO, "Could not read Kafka topic '%s': %s",
	               rd_kafka_topic_name(c->topic),
	               c->failure.code ? c->failure.msg : rd_kafka_err2str(code));
}

int node_kafka_connect(struct node_kafka_client *c, const json_t *request, struct err *err)
{
	const json_t *login = json_object_get(request, "login");
	if (!c->handle && client_open(c, request, err) < 0)
		return err->code;
	if (!login || !deadline_passed(c->renew))
		return 0;
	(void)rd_kafka_poll(c->handle, 0);
	c->failure.code = 0; /* the previous token may have expired between tasks */
	return node_kafka_login(c, login, err);
}

void node_kafka_close(struct node_kafka_client *c)
{
	if (c->queue)
		rd_kafka_queue_destroy(c->queue);
	if (c->topic)
		rd_kafka_topic_destroy(c->topic);
	if (c->handle)
		rd_kafka_destroy(c->handle);
}

bool node_kafka_out_of_range(const rd_kafka_message_t *m)
{
	return m->err == RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET ||
	       m->err == RD_KAFKA_RESP_ERR_OFFSET_OUT_OF_RANGE;
}

json_t *node_kafka_get(const json_t *message, const char *name, size_t partition)
{
	autofree char *key = xasprintf("%zu", partition);
	return json_object_get(json_object_get(message, name), key);
}

void node_kafka_set(json_t *message, const char *name, size_t partition, json_t *value)
{
	autofree char *key = xasprintf("%zu", partition);
	if (!json_object_get(message, name))
		json_object_set_new(message, name, json_object());
	json_object_set_new(json_object_get(message, name), key, value);
}

struct survey {
	struct node_kafka_client *client;
	const rd_kafka_metadata_topic_t *topic;
	const json_t *request;
	json_t *answer;
	int32_t leader;
};

/* Sets answer[name] for the leader's partitions. at: a logical offset, or 0 for the times in request[name]. */
static rd_kafka_resp_err_t list_offsets(const struct survey *s, const char *name, int64_t at)
{
	rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(1);
	for (int i = 0; i < s->topic->partition_cnt; i++) {
		const rd_kafka_metadata_partition_t *p = &s->topic->partitions[i];
		if (p->leader != s->leader)
			continue;
		int64_t time =
			at ? at
			   : json_integer_value(node_kafka_get(s->request, name, (size_t)p->id));
		if (time)
			rd_kafka_topic_partition_list_add(list, s->topic->topic, p->id)->offset =
				time;
	}
	rd_kafka_resp_err_t code = list->cnt ? rd_kafka_offsets_for_times(s->client->handle, list,
	                                                                  NODE_KAFKA_REQUEST_MS)
	                                     : RD_KAFKA_RESP_ERR_NO_ERROR;
	for (int i = 0; !code && i < list->cnt; i++) {
		const rd_kafka_topic_partition_t *p = &list->elems[i];
		size_t id = (size_t)p->partition;
		if (!p->err && (p->offset >= 0 || !at))
			node_kafka_set(s->answer, name, id,
			               p->offset >= 0 ? json_integer(p->offset)
			                              : json_incref(node_kafka_get(s->answer,
			                                                           "high", id)));
	}
	rd_kafka_topic_partition_list_destroy(list);
	return code;
}

/* Asks each leader separately, because librdkafka fails the whole call if one does not answer. */
static rd_kafka_resp_err_t ask_leaders(struct survey *s, const struct rd_kafka_metadata *metadata)
{
	const struct deadline by = deadline_in(data_get_int(s->request, "timeout_ms", 0) / 2);
	rd_kafka_resp_err_t last = RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE;
	for (int i = 0; i < metadata->broker_cnt && !deadline_passed(by); i++) {
		s->leader = metadata->brokers[i].id;
		rd_kafka_resp_err_t code = list_offsets(s, "high", RD_KAFKA_OFFSET_END);
		code = code ? code : list_offsets(s, "low", RD_KAFKA_OFFSET_BEGINNING);
		code = code ? code : list_offsets(s, "pending", 0);
		last = code ? code : last;
	}
	int online = 0;
	for (size_t i = 0; i < (size_t)s->topic->partition_cnt; i++) {
		if (node_kafka_get(s->answer, "low", i) && node_kafka_get(s->answer, "high", i))
			online++;
		else
			node_kafka_set(s->answer, "low", i, json_null());
	}
	return online && (online == s->topic->partition_cnt ||
	                  json_object_get(s->request, "pending"))
	               ? RD_KAFKA_RESP_ERR_NO_ERROR
	               : last;
}

int node_kafka_watermarks(struct node_kafka_client *c, const json_t *request, json_t *answer,
                          struct err *err)
{
	const struct rd_kafka_metadata *metadata = NULL;
	rd_kafka_resp_err_t code =
		rd_kafka_metadata(c->handle, 0, c->topic, &metadata, NODE_KAFKA_REQUEST_MS);
	if (code)
		return node_kafka_failed(c, code, err);
	code = metadata->topic_cnt ? metadata->topics->err : RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC;
	bool too_many = !code && metadata->topics->partition_cnt > NODE_KAFKA_PARTITIONS_MAX;
	if (!code && !too_many)
		code = ask_leaders(&(struct survey){ c, metadata->topics, request, answer, 0 },
		                   metadata);
	rd_kafka_metadata_destroy(metadata);
	if (too_many)
		return err_set(err, -EINVAL, "A topic may have at most %d partitions",
		               NODE_KAFKA_PARTITIONS_MAX);
	return code ? node_kafka_failed(c, code, err) : 0;
}

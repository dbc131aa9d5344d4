/* Avro messages have Confluent's wire format: a zero byte, the schema's ID in four big-endian bytes, and the record. */
#include "engine/common/formats/avro.h"
#include "engine/common/formats/debezium.h"
#include "engine/common/formats/records.h"
#include "engine/worker/load/kafka_priv.h"

enum { HEADER_BYTES = 5, SCHEMAS_MAX = 64 };

struct node_kafka_decoder {
	char *registry; /* empty unless the format is Avro */
	bool unwraps;
	struct {
		uint32_t id;
		struct avro *schema;
		bool noted; /* in types */
	} cache[SCHEMAS_MAX];
	size_t fetched;
	struct debezium debezium;
	json_t *key_fields, *types;
	struct buf record, row, former;
	struct err reason;
};

struct node_kafka_decoder *node_kafka_decoder_new(const json_t *request)
{
	struct node_kafka_decoder *d = xcalloc(1, sizeof(*d));
	d->registry = xstrdup(data_text(request, "registry"));
	d->unwraps = data_get_bool(request, "debezium", false);
	d->key_fields = json_deep_copy(json_object_get(request, "key_fields"));
	d->types = json_object();
	d->record.max = d->row.max = d->former.max = RECORDS_BYTES_MAX;
	return d;
}

void node_kafka_decoder_free(struct node_kafka_decoder *d)
{
	for (size_t i = 0; i < SCHEMAS_MAX; i++)
		avro_close(d->cache[i].schema);
	debezium_release(&d->debezium);
	buf_free(&d->record);
	buf_free(&d->row);
	buf_free(&d->former);
	json_decref(d->key_fields);
	json_decref(d->types);
	mem_free_secret(d->registry);
	free(d);
}

static const struct avro *use_schema(struct node_kafka_decoder *d, size_t slot)
{
	if (!d->cache[slot].noted)
		avro_note_types(d->cache[slot].schema, d->unwraps ? "after" : NULL, d->types);
	d->cache[slot].noted = true;
	return d->cache[slot].schema;
}

json_t *node_kafka_take_types(struct node_kafka_decoder *d)
{
	json_t *types = d->types;
	d->types = json_object();
	d->debezium.noted = false;
	for (size_t i = 0; i < SCHEMAS_MAX; i++)
		d->cache[i].noted = false;
	return types;
}

static int find_schema(struct node_kafka_decoder *d, uint32_t id, const struct avro **ret,
                       struct err *err)
{
	for (size_t i = 0; i < SCHEMAS_MAX; i++) {
		if (d->cache[i].schema && d->cache[i].id == id) {
			*ret = use_schema(d, i);
			return 0;
		}
	}
	_cleanup_json_ json_t *found = NULL;
	autofree char *url = xasprintf("%s%sschemas/ids/%u", d->registry,
	                               str_ends(str_of(d->registry), "/") ? "" : "/", id);
	if (node_kafka_http((struct http_call){ .method = "GET", .url = url }, NULL, &found, err) <
	    0)
		return err_wrap(err, "Could not read schema %u from the schema registry", id);
	bool is_avro = !data_get_str(found, "schemaType") || data_is(found, "schemaType", "AVRO");
	struct avro *schema = is_avro ? avro_open_schema(str_of(data_text(found, "schema"))) : NULL;
	if (!schema)
		return err_set(err, -EINVAL,
		               "Cannot use schema %u: it must be an Avro schema without recursion "
		               "or references to other schemas",
		               id);
	size_t slot = d->fetched++ % SCHEMAS_MAX;
	avro_close(d->cache[slot].schema);
	d->cache[slot].id = id;
	d->cache[slot].schema = schema;
	d->cache[slot].noted = false;
	*ret = use_schema(d, slot);
	return 0;
}

static int reject(struct str *message, const char *reason)
{
	*message = str_of(reason);
	return NODE_KAFKA_REJECTED;
}

/* A missing schema fails the batch: as error rows, valid messages would be skipped for good. */
static int decode_avro(struct node_kafka_decoder *d, struct str *message, struct err *err)
{
	const struct avro *schema = NULL;
	if (message->len < HEADER_BYTES || *message->p)
		return reject(message, "the message does not begin with the ID of an Avro schema");
	if (find_schema(d, (uint32_t)bytes_signed((struct str){ message->p, HEADER_BYTES }, true),
	                &schema, err) < 0)
		return err->code;
	if (!avro_decode(schema,
	                 (struct str){ message->p + HEADER_BYTES, message->len - HEADER_BYTES },
	                 &d->record))
		return reject(message, d->record.overflow
		                               ? "the row is too large"
		                               : "the message does not match its Avro schema");
	return 0;
}

static int decode_json(struct node_kafka_decoder *d, struct str *message)
{
	if (debezium_decode(&d->debezium, *message, &d->record, &d->reason) < 0)
		return reject(message, d->reason.msg);
	debezium_note_types(&d->debezium, d->types);
	return 0;
}

bool node_kafka_is_typed(const struct node_kafka_decoder *d)
{
	return *d->registry || d->unwraps;
}

int node_kafka_decode(struct node_kafka_decoder *d, struct str *message, struct err *err)
{
	if (!message->len)
		return NODE_KAFKA_TOMBSTONE;
	if (!node_kafka_is_typed(d))
		return 0;
	buf_reset(&d->record);
	int rc = *d->registry ? decode_avro(d, message, err) : decode_json(d, message);
	if (rc != 0)
		return rc;
	*message = buf_str(&d->record);
	if (!d->unwraps)
		return 0;
	buf_reset(&d->row);
	rc = debezium_row(*message, &d->row, &d->reason);
	if (rc < 0)
		return reject(message, d->reason.msg);
	*message = buf_str(&d->row);
	return rc == DEBEZIUM_TOMBSTONE ? NODE_KAFKA_TOMBSTONE : 0;
}

struct str node_kafka_former_row(struct node_kafka_decoder *d)
{
	buf_reset(&d->former);
	return d->key_fields && debezium_former_row(buf_str(&d->record), d->key_fields, &d->former)
	               ? buf_str(&d->former)
	               : STR_LIT("");
}

/* Debezium's change events. In JSON, they may have Kafka Connect's schema.
 * Source: debezium.io/documentation/reference/stable/connectors/mysql.html, "Data change events". Thread: one at a time. */
#ifndef ROOST_ENGINE_FORMATS_DEBEZIUM_H
#define ROOST_ENGINE_FORMATS_DEBEZIUM_H

#include "lib/data/json.h"

enum { DEBEZIUM_TOMBSTONE = 1 };

struct debezium { /* the last schema, since each event repeats it; begins zeroed */
	char *text;
	json_t *schema;
	bool noted; /* its types, by debezium_note_types() */
};
void debezium_release(struct debezium *d);

/* Appends the event of a message in JSON as a value of typed.h, as avro_decode() does for Avro. Returns 0 or -EBADMSG. */
int debezium_decode(struct debezium *d, struct str message, struct buf *out, struct err *err);
/* Appends the changed row of such an event as a record with __op. Returns 0, DEBEZIUM_TOMBSTONE or -EBADMSG. */
int debezium_row(struct str event, struct buf *out, struct err *err);
/* If the event is an update that changes one of these fields, appends its old row as a delete. */
bool debezium_former_row(struct str event, const json_t *key_fields, struct buf *out);
/* Adds to TYPES (logical.h) the fields of the last schema, unless it has done so. */
void debezium_note_types(struct debezium *d, json_t *types);

#endif

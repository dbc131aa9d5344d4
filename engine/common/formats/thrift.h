/* Thrift's binary protocol, strict and not framed (thrift-binary-protocol.md of Apache Thrift), as JSON.
 *
 * A struct is an object whose keys are a field's id and its type: {"1s":"name", "3i":7, "9Mss":{"a":"b"}, "8Lr":[{…}]}.
 * b bool, y byte, h i16, i i32, l i64, d double (its bits), s string, r struct; L list and S set with their items' type, M map with
 * two. A container inside another is {"type":…}. A map whose keys are no strings is [key, value, key, value…].
 * So what was read can be written again without knowing what it means.
 * Thread: plain values. Limits: THRIFT_BYTES_MAX a message. */
#ifndef ROOST_ENGINE_FORMATS_THRIFT_H
#define ROOST_ENGINE_FORMATS_THRIFT_H

#include <jansson.h>

#include "lib/base/buf.h"
#include "lib/base/err.h"

enum { THRIFT_BYTES_MAX = 128 * 1024 * 1024, THRIFT_EXCEPTION = 1 };

void thrift_call(const char *method, json_t *arguments, struct buf *out);
/* Exactly n bytes. */
typedef int (*thrift_source)(void *arg, void *to, size_t n, struct err *err);
/* The result's struct; with THRIFT_EXCEPTION {"1s":message, "2i":kind}. -EBADMSG, or the source's error. */
int thrift_reply(thrift_source source, void *arg, json_t **ret, struct err *err);

/* The server's side. The call is {method, sequence, arguments}; its strings may take max_bytes in all. */
int thrift_request(thrift_source source, void *arg, size_t max_bytes, json_t **ret_call,
                   struct err *err);
void thrift_respond(const json_t *call, json_t *result /* stolen */, struct buf *out);

#endif

#include "engine/common/formats/thrift.h"

#include <errno.h>

#include "engine/common/formats/bytes.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

#define VERSION 0x80010000U
enum { CALL = 1, REPLY, EXCEPTION };
enum { DEPTH_MAX = 32, VALUES_MAX = 8 * 1000 * 1000, REQUEST_VALUES_MAX = 100 * 1000 };

static const char letters[] = "..byd.h.i.lsrMSL"; /* by the protocol's number */

static size_t width(char type)
{
	return type == 'b' || type == 'y' ? 1 : type == 'h' ? 2 : type == 'i' ? 4 : 8;
}

static bool is_container(char type)
{
	return type == 'L' || type == 'S' || type == 'M';
}

/* == writing ================================================================================================= */
static void put_type(struct buf *out, char type)
{
	(void)buf_addc(out, (char)(strchr(letters, type) - letters));
}

static void put_text(struct buf *out, struct str s)
{
	bytes_add_big_endian(out, s.len, 4);
	(void)buf_add(out, s.p, s.len);
}

static void put(struct buf *out, const char *type, json_t *v);

static void put_item(struct buf *out, char type, json_t *v)
{
	void *inner = is_container(type) ? json_object_iter(v) : NULL;
	put(out, inner ? json_object_iter_key(inner) : (char[4]){ type },
	    inner ? json_object_iter_value(inner) : v);
}

static void put_container(struct buf *out, const char *type, json_t *v)
{
	size_t types = *type == 'M' ? 2 : 1;
	const char *key;
	json_t *value;
	for (size_t i = 1; i <= types; i++)
		put_type(out, type[i]);
	bytes_add_big_endian(out, json_object_size(v) + json_array_size(v) / types, 4);
	DATA_EACH(item, v)
		put_item(out, type[1 + item_at % types], item);
	json_object_foreach(v, key, value)
	{
		put_text(out, str_of(key));
		put_item(out, type[2], value);
	}
}

static void put(struct buf *out, const char *type, json_t *v)
{
	const char *key;
	json_t *value;
	if (is_container(*type)) {
		put_container(out, type, v);
	} else if (*type == 's') {
		put_text(out, data_str(v));
	} else if (*type != 'r') {
		bytes_add_big_endian(out, json_integer_value(v), width(*type));
	} else {
		json_object_foreach(v, key, value)
		{
			char *of_field = NULL;
			long id = strtol(key, &of_field, 10);
			put_type(out, *of_field);
			bytes_add_big_endian(out, id, 2);
			put(out, of_field, value);
		}
		(void)buf_addc(out, 0);
	}
}

static void put_message(struct buf *out, unsigned kind, const char *method, int64_t sequence,
                        json_t *body)
{
	bytes_add_big_endian(out, VERSION | kind, 4);
	put_text(out, str_of(method));
	bytes_add_big_endian(out, sequence, 4);
	put(out, "r", body);
}

void thrift_call(const char *method, json_t *arguments, struct buf *out)
{
	put_message(out, CALL, method, 1, arguments);
}

void thrift_respond(const json_t *call, json_t *result, struct buf *out)
{
	_cleanup_json_ json_t *body = json_pack("{s:o}", "0r", result);
	put_message(out, REPLY, data_text(call, "method"), data_get_int(call, "sequence", 0), body);
}

/* == reading ================================================================================================= */
struct reader {
	thrift_source source;
	void *arg;
	size_t bytes, values, max_bytes, max_values;
	int rc;
	struct err *err;
};

static bool holds(struct reader *r, bool condition)
{
	if (!condition && r->rc == 0)
		r->rc = err_set(
			r->err, -EBADMSG,
			"the answer is no message of Thrift's binary protocol, or too large");
	return r->rc == 0;
}

static int64_t get_number(struct reader *r, size_t n)
{
	char bytes[8];
	if (r->rc == 0)
		r->rc = r->source(r->arg, bytes, n, r->err);
	return r->rc ? 0 : (int64_t)bytes_signed((struct str){ bytes, n }, true);
}

/* 0: the end of a struct. */
static char get_type(struct reader *r)
{
	size_t n = (size_t)get_number(r, 1);
	return n && holds(r, n < strlen(letters) && letters[n] != '.') ? letters[n] : '\0';
}

static json_t *get_text(struct reader *r)
{
	size_t n = (uint32_t)get_number(r, 4);
	r->bytes += n;
	if (!holds(r, r->bytes <= r->max_bytes))
		return NULL;
	autofree char *text = xmalloc(n + 1);
	r->rc = r->source(r->arg, text, n, r->err);
	return r->rc ? NULL : json_stringn_nocheck(text, n);
}

static json_t *get(struct reader *r, char type[4], int depth);

static json_t *get_item(struct reader *r, char letter, int depth)
{
	char type[4] = { letter };
	json_t *v = get(r, type, depth);
	return is_container(letter) ? json_pack("{s:o}", type, v) : v;
}

static json_t *get_container(struct reader *r, char type[4], int depth)
{
	bool map = *type == 'M';
	type[1] = get_type(r);
	type[2] = map ? get_type(r) : '\0';
	json_t *all = map && type[1] == 's' ? json_object() : json_array();
	for (int64_t n = get_number(r, 4); holds(r, type[1] && (type[2] || !map)) && n > 0; n--) {
		_cleanup_json_ json_t *first = get_item(r, type[1], depth);
		_cleanup_json_ json_t *second = map ? get_item(r, type[2], depth) : NULL;
		if (json_is_object(all)) {
			json_object_set_nocheck(all, json_string_value(first), second);
		} else {
			json_array_append(all, first);
			json_array_append(all, second);
		}
	}
	return all;
}

/* Completes the type of a container. */
static json_t *get(struct reader *r, char type[4], int depth)
{
	if (!holds(r, depth < DEPTH_MAX && ++r->values < r->max_values))
		return NULL;
	if (is_container(*type))
		return get_container(r, type, depth + 1);
	if (*type != 'r')
		return *type == 's' ? get_text(r) : json_integer(get_number(r, width(*type)));
	json_t *all = json_object();
	for (char letter = get_type(r); letter; letter = get_type(r)) {
		char of_field[4] = { letter };
		int id = (int)get_number(r, 2);
		json_t *v = get(r, of_field, depth + 1);
		autofree char *key = xasprintf("%d%s", id, of_field);
		json_object_set_new(all, key, v);
	}
	return all;
}

int thrift_reply(thrift_source source, void *arg, json_t **ret, struct err *err)
{
	struct reader r = { .source = source,
		            .arg = arg,
		            .max_bytes = THRIFT_BYTES_MAX,
		            .max_values = VALUES_MAX,
		            .err = err };
	uint32_t kind = (uint32_t)get_number(&r, 4) ^ VERSION;
	(void)holds(&r, kind == REPLY || kind == EXCEPTION);
	json_decref(get_text(&r)); /* the method, and the call's number */
	(void)get_number(&r, 4);
	_cleanup_json_ json_t *result = get_item(&r, 'r', 0);
	if (r.rc < 0)
		return r.rc;
	*ret = TAKE_PTR(result);
	return kind == EXCEPTION ? THRIFT_EXCEPTION : 0;
}

int thrift_request(thrift_source source, void *arg, size_t max_bytes, json_t **ret_call,
                   struct err *err)
{
	struct reader r = { .source = source,
		            .arg = arg,
		            .max_bytes = max_bytes,
		            .max_values = REQUEST_VALUES_MAX,
		            .err = err };
	_cleanup_json_ json_t *call = json_object();
	(void)holds(&r, (uint32_t)get_number(&r, 4) == (VERSION | CALL));
	json_object_set_new(call, "method", get_text(&r));
	json_object_set_new(call, "sequence", json_integer(get_number(&r, 4)));
	json_object_set_new(call, "arguments", get_item(&r, 'r', 0));
	if (r.rc == 0)
		*ret_call = TAKE_PTR(call);
	return r.rc;
}

/* Partition values, packed after the name: a large catalog has a million partitions, and each would take a kilobyte as JSON. */
#include "engine/catalog/state/state.h"
#include "lib/data/json.h"

enum { PACKED_MAX = 64 * 1024 * 1024 };
enum { ABSENT = 1, TEXT = 2 }; /* of a value; 0 ends a text */

const char *meta_partition_next(const char **at)
{
	const char *value = *at;
	if (*value == ABSENT) {
		*at = value + 1;
		return NULL;
	}
	*at = value + 1 + strlen(value + 1) + 1;
	return value + 1;
}

void meta_partition_pack_text(struct str text, struct buf *out)
{
	(void)buf_addc(out, text.p ? TEXT : ABSENT);
	if (!text.p)
		return;
	(void)buf_add(out, text.p, text.len);
	(void)buf_addc(out, 0);
}

static void add(struct buf *out, const json_t *value)
{
	const char *text = json_string_value(value);
	meta_partition_pack_text((struct str){ text, text ? strlen(text) : 0 }, out);
}

void meta_partition_pack_tuple(const json_t *tuple, struct buf *out)
{
	for (size_t i = 0; i < json_array_size(tuple); i++)
		add(out, json_array_get(tuple, i));
}

/* A byte for the columns of its tuples, 0: a range; then the tuples, or the range's two ends. */
static void pack(const json_t *values, struct buf *out)
{
	const json_t *in = json_object_get(values, "in");
	size_t columns = json_array_size(json_array_get(in, 0));
	(void)buf_addc(out, (char)(in && !columns ? 1 : columns));
	for (size_t i = 0; i < json_array_size(in); i++)
		meta_partition_pack_tuple(json_array_get(in, i), out);
	if (!in) {
		add(out, json_object_get(values, "from"));
		add(out, json_object_get(values, "to"));
	}
}

uint32_t meta_partition_hash(struct str name)
{
	uint32_t hash = 2166136261U;
	for (const char *c = name.p; name.len > 0; c++, name.len--)
		hash = (hash ^ (unsigned char)(*c >= 'A' && *c <= 'Z' ? *c + 32 : *c)) * 16777619U;
	return hash;
}

struct meta_partition meta_partition_pack(int64_t id, struct str name, struct str packed)
{
	char *all = xmalloc(name.len + 1 + packed.len);
	memcpy(all, name.p, name.len);
	all[name.len] = '\0';
	memcpy(all + name.len + 1, packed.p, packed.len);
	return (struct meta_partition){ id, all, meta_partition_hash(name), (uint32_t)packed.len };
}

struct meta_partition meta_partition_make(int64_t id, const char *name, const json_t *values)
{
	_cleanup_buf_ struct buf packed = BUF_INIT(PACKED_MAX);
	pack(values, &packed);
	return meta_partition_pack(id, str_of(name), (struct str){ packed.p, packed.len });
}

struct meta_partition meta_partition_copy(const struct meta_partition *p)
{
	size_t size = strlen(p->name) + 1 + p->packed;
	struct meta_partition copy = *p;
	copy.name = xmalloc(size);
	memcpy(copy.name, p->name, size);
	return copy;
}

const char *meta_partition_packed(const struct meta_partition *p, size_t *ret_columns,
                                  const char **ret_end)
{
	const char *at = p->name + strlen(p->name) + 1;
	*ret_columns = (size_t)*at;
	*ret_end = at + p->packed;
	return at + 1;
}

static json_t *value_of(const char *text)
{
	return text ? json_string(text) : json_null();
}

json_t *meta_partition_values(const struct meta_partition *p)
{
	size_t columns = 0;
	const char *end = NULL, *at = meta_partition_packed(p, &columns, &end);
	if (columns == 0) {
		const char *from = meta_partition_next(&at), *to = meta_partition_next(&at);
		return json_pack("{s:s*, s:s*}", "from", from, "to", to);
	}
	json_t *in = json_array();
	while (at < end) {
		json_t *tuple = json_array();
		for (size_t i = 0; i < columns; i++)
			json_array_append_new(tuple, value_of(meta_partition_next(&at)));
		json_array_append_new(in, tuple);
	}
	return json_pack("{s:o}", "in", in);
}

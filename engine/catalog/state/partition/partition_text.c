/* Reads and writes the partitions of a snapshot without a JSON tree, which costs five microseconds for each of up to a million.
 * This fast path handles only plain ASCII in the form that it writes itself. */
#include "engine/catalog/state/state.h"
#include "lib/data/json.h"

enum { PACKED_MAX = 64 * 1024 * 1024 };

#define KEY "\"partitions\":{\"by\":"
#define LIST "\"list\":["

static bool is_plain(char c)
{
	return c >= ' ' && c <= '~' && c != '"' && c != '\\';
}

static void skip(struct str *at, size_t n)
{
	at->p += n;
	at->len -= n;
}

/* Inline, so that the lengths of the words are constants. */
static inline bool skip_word(struct str *at, const char *word)
{
	size_t n = strlen(word);
	if (at->len < n || memcmp(at->p, word, n) != 0)
		return false;
	skip(at, n);
	return true;
}

/* The length of the object or array that the text begins with; 0: it does not end. */
static size_t length_of(struct str text)
{
	size_t depth = 0;
	bool in_string = false;
	for (size_t i = 0; i < text.len; i++) {
		char c = text.p[i];
		if (c == '"')
			in_string = !in_string;
		else if (in_string)
			i += c == '\\';
		else if (c == '{' || c == '[')
			depth++;
		else if ((c == '}' || c == ']') && --depth == 0)
			return i + 1;
	}
	return 0;
}

/* ---- read ---- */

static bool read_text(struct str *at, struct str *ret)
{
	size_t n = 1;
	if (!at->len || *at->p != '"')
		return false;
	while (n < at->len && is_plain(at->p[n]))
		n++;
	if (n == at->len || at->p[n] != '"')
		return false;
	*ret = (struct str){ at->p + 1, n - 1 };
	skip(at, n + 1);
	return true;
}

static bool read_range(struct str *at, struct buf *out)
{
	struct str from = { 0 }, to = { 0 };
	if (skip_word(at, "\"from\":") && (!read_text(at, &from) || !skip_word(at, ",")))
		return false;
	if (!skip_word(at, "\"to\":") || !read_text(at, &to))
		return false;
	(void)buf_addc(out, 0);
	meta_partition_pack_text(from, out);
	meta_partition_pack_text(to, out);
	return true;
}

static bool read_tuple(struct str *at, size_t columns, struct buf *out)
{
	for (size_t i = 0; i < columns; i++) {
		struct str text = { 0 };
		if (!skip_word(at, i ? "," : "[") ||
		    (!skip_word(at, "null") && !read_text(at, &text)))
			return false;
		meta_partition_pack_text(text, out);
	}
	return skip_word(at, "]");
}

static bool read_in(struct str *at, size_t columns, struct buf *out)
{
	(void)buf_addc(out, (char)columns);
	do {
		if (!read_tuple(at, columns, out))
			return false;
	} while (skip_word(at, ","));
	return skip_word(at, "]");
}

/* {"id":1,"name":"p","values":{…}}; packed: empty, and used again by the next. */
static bool read_plain(struct str *at, size_t columns, struct buf *packed,
                       struct meta_partition *ret)
{
	struct str name;
	int64_t id = 0;
	if (!skip_word(at, "{\"id\":"))
		return false;
	for (; at->len && *at->p >= '0' && *at->p <= '9' && id < INT64_MAX / 100; skip(at, 1))
		id = id * 10 + (*at->p - '0');
	if (!skip_word(at, ",\"name\":") || !read_text(at, &name) || name.len == 0 ||
	    name.len >= META_NAME_MAX || !skip_word(at, ",\"values\":{"))
		return false;
	bool ok = skip_word(at, "\"in\":[") ? read_in(at, columns, packed) : read_range(at, packed);
	if (!ok || !skip_word(at, "}}"))
		return false;
	*ret = meta_partition_pack(id, name, (struct str){ packed->p, packed->len });
	return true;
}

static int read_any(struct str *at, struct meta_table *t, struct err *err)
{
	_cleanup_json_ json_t *one = NULL;
	size_t n = length_of(*at);
	int rc = data_json_parse((struct str){ at->p, n }, &one, err);
	skip(at, n);
	return rc < 0 ? rc
	              : meta_partition_add(t, t->partitions, one, data_get_int(one, "id", 0), err);
}

int meta_partitions_read(struct str list, struct meta_table *t, struct err *err)
{
	const char *types[META_PARTITION_COLUMNS_MAX];
	size_t columns = meta_partition_types(t, types);
	_cleanup_buf_ struct buf packed = BUF_INIT(PACKED_MAX);
	while (list.len) {
		struct meta_partition made = { 0 };
		struct str at = list;
		buf_reset(&packed);
		if (read_plain(&at, columns, &packed, &made) &&
		    meta_partition_put(types, t->partitions, made)) {
			list = at;
		} else {
			free(made.name);
			int rc = read_any(&list, t, err);
			if (rc < 0)
				return rc;
		}
		if (list.len && !skip_word(&list, ","))
			return err_set(err, SQL_ERR(1064), "partitions: a list is wanted");
	}
	return 0;
}

/* Quotes within texts are written with a backslash, so what is looked for is no text. */
static size_t find_list(struct str line)
{
	const char *by = memmem(line.p, line.len, KEY, strlen(KEY));
	const char *list =
		by ? memmem(by, line.len - (size_t)(by - line.p), LIST, strlen(LIST)) : NULL;
	return list ? (size_t)(list - line.p) + strlen(LIST) : 0;
}

struct str meta_partitions_cut(struct str line, struct buf *rest)
{
	size_t from = find_list(line);
	size_t n = from ? length_of((struct str){ line.p + from - 1, line.len - from + 1 }) : 0;
	if (n <= 2)
		return (struct str){ 0 };
	(void)buf_add(rest, line.p, from);
	(void)buf_add(rest, line.p + from + n - 2, line.len - from - n + 2);
	return (struct str){ line.p + from, n - 2 };
}

/* ---- written ---- */

static bool all_plain(const struct meta_partition *p)
{
	size_t columns = 0;
	const char *end = NULL, *at = meta_partition_packed(p, &columns, &end);
	bool plain = columns == 0 || at < end;
	for (const char *c = p->name; *c; c++)
		plain = plain && is_plain(*c);
	while (plain && at < end) {
		const char *text = meta_partition_next(&at);
		for (; text && *text; text++)
			plain = plain && is_plain(*text);
	}
	return plain;
}

static void write_text(const char *before, const char *text, struct buf *out)
{
	(void)buf_adds(out, before);
	(void)buf_adds(out, text ? "\"" : "null");
	(void)buf_adds(out, text ? text : "");
	(void)buf_adds(out, text ? "\"" : "");
}

static void write_plain(const struct meta_partition *p, struct buf *out)
{
	char id[48];
	size_t columns = 0;
	const char *end = NULL, *at = meta_partition_packed(p, &columns, &end);
	(void)snprintf(id, sizeof(id), "{\"id\":%lld", (long long)p->id);
	(void)buf_adds(out, id);
	write_text(",\"name\":", p->name, out);
	(void)buf_adds(out, ",\"values\":{");
	if (columns == 0) {
		const char *from = meta_partition_next(&at), *to = meta_partition_next(&at);
		if (from)
			write_text("\"from\":", from, out);
		if (to)
			write_text(from ? ",\"to\":" : "\"to\":", to, out);
	}
	for (size_t i = 0; columns && at < end; i++) {
		const char *before = i == 0 ? "\"in\":[[" : i % columns ? "," : "],[";
		write_text(before, meta_partition_next(&at), out);
	}
	(void)buf_adds(out, columns ? "]]}}" : "}}");
}

void meta_partitions_fill(const struct meta_partitions *p, struct str line, struct buf *out)
{
	size_t from = find_list(line);
	(void)buf_add(out, line.p, from);
	for (size_t i = 0; i < p->n; i++) {
		(void)buf_adds(out, i ? "," : "");
		if (all_plain(&p->v[i])) {
			write_plain(&p->v[i], out);
			continue;
		}
		_cleanup_json_ json_t *one = meta_partition_encode(&p->v[i]);
		(void)data_json_dump(one, out);
	}
	(void)buf_add(out, line.p + from, line.len - from);
}

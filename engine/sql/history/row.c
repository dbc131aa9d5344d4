#include "engine/sql/history/row.h"

#include <ctype.h>
#include <string.h>
#include <sys/param.h>

#include <zstd.h>

#include "lib/base/mem.h"
#include "lib/data/base64.h"
#include "lib/data/json.h"

/* A user's text must not end a field, or have the row rejected. */
static void clean(char *text, size_t len)
{
	_cleanup_json_ json_t *valid = json_stringn(text, len);
	for (size_t i = 0; i < len; i++)
		if ((unsigned char)text[i] <= *SQL_HISTORY_ROW_END || (!valid && text[i] & 0x80))
			text[i] = '?';
}

static void add_text(struct buf *out, struct str text)
{
	size_t len = MIN(text.len, (size_t)SQL_HISTORY_TEXT);
	while (len < text.len && len > SQL_HISTORY_TEXT - 3 && (text.p[len] & 0xC0) == 0x80)
		len--;
	char *to = buf_reserve(out, len + 1);
	if (!to)
		return;
	bool plain = true;
	*to++ = *SQL_HISTORY_FIELD_END;
	for (size_t i = 0; i < len; i++) {
		to[i] = text.p[i];
		plain &= (signed char)text.p[i] > *SQL_HISTORY_ROW_END;
	}
	if (!plain)
		clean(to, len);
	out->len += len + 1;
}

static void add_number(struct buf *out, int64_t number)
{
	(void)buf_addc(out, *SQL_HISTORY_FIELD_END);
	data_json_add_int(out, number);
}

static void add_usage(struct buf *out, const struct profile_record *r)
{
	add_text(out, str_of(r->group));
	add_number(out, r->wait_us / 1000);
	add_text(out, str_of(admit_wait_name(r->wait)));
	add_number(out, r->cpu_ms);
	add_number(out, r->mem_bytes);
	add_number(out, r->spill_bytes);
	add_number(out, r->scan_bytes);
	add_number(out, r->remote_bytes);
	add_text(out, str_of(profile_cache_name(r->cache)));
	if (r->miss != PROFILE_MISS_NONE) {
		(void)buf_adds(out, SQL_HISTORY_MISS_MARK);
		(void)buf_adds(out, profile_miss_name(r->miss));
	}
	add_number(out, r->retries + 1);
	if (r->cost > 0)
		(void)buf_addf(out, SQL_HISTORY_FIELD_END "%.6g", MIN(r->cost, 1e15));
	else
		add_number(out, 0);
}

void sql_history_encode(const struct sql_history_row *row, struct buf *out)
{
	const int ms = (int)(row->end_ts % 1000);
	const char fraction[] = { '.', (char)('0' + ms / 100), (char)('0' + ms / 10 % 10),
		                  (char)('0' + ms % 10) };
	char digest[16];
	for (size_t i = 0; i < sizeof(digest); i++)
		digest[i] = "0123456789abcdef"[row->digest >> (4 * i) & 15];
	add_number(out, row->end_ts / SQL_HISTORY_DAY_MS * SQL_HISTORY_CLASSES + row->class);
	add_number(out, row->account_id);
	add_text(out, str_of(row->end));
	(void)buf_add(out, fraction, sizeof(fraction));
	add_text(out, str_of(row->account));
	add_text(out, row->user);
	add_text(out, str_of(row->client));
	add_text(out, str_of(row->fe));
	add_text(out, str_of(row->query_id));
	add_text(out, row->catalog);
	add_text(out, str_of(row->db));
	add_text(out, str_of(row->class == SQL_HISTORY_DEFINITIONS ? "ddl"
	                     : row->query                          ? "query"
	                                                           : "other"));
	add_text(out, str_of(row->state));
	add_number(out, row->error);
	add_number(out, row->took_ms);
	add_number(out, row->rows);
	add_usage(out, row->record);
	add_text(out, (struct str){ digest, sizeof(digest) });
	add_text(out, str_of(row->record->tables));
	add_text(out, row->comment);
	add_text(out, row->sql);
	(void)buf_addc(out, *SQL_HISTORY_ROW_END);
}

static bool is_hex(struct str text)
{
	for (size_t i = 0; i < text.len; i++)
		if (!isxdigit((unsigned char)text.p[i]))
			return false;
	return true;
}

static bool split(struct str row, struct str cells[SQL_HISTORY_FIELDS])
{
	_cleanup_json_ json_t *valid = json_stringn(row.p, row.len);
	if (!valid || memchr(row.p, '\0', row.len))
		return false;
	size_t n = 0;
	for (struct str cell; str_split(&row, *SQL_HISTORY_FIELD_END, &cell); n++)
		if (n < SQL_HISTORY_FIELDS)
			cells[n] = cell;
	/* The loader detects a file's encoding and format from its first bytes. */
	return n == SQL_HISTORY_FIELDS && cells[0].len && is_hex(cells[0]);
}

bool sql_history_next(struct str *text, struct str *ret_row, struct str cells[SQL_HISTORY_FIELDS])
{
	while (text->len) {
		const char *end = memchr(text->p, *SQL_HISTORY_ROW_END, text->len);
		if (!end)
			break;
		*ret_row = (struct str){ text->p, (size_t)(end + 1 - text->p) };
		*text = (struct str){ end + 1, text->len - ret_row->len };
		if (split((struct str){ ret_row->p, ret_row->len - 1 }, cells))
			return true;
	}
	return false;
}

json_t *sql_history_pack(struct str rows)
{
	const size_t most = ZSTD_compressBound(rows.len);
	autofree char *packed = xmalloc(most);
	const size_t len = ZSTD_compress(packed, most, rows.p, rows.len, 1);
	if (ZSTD_isError(len))
		return NULL;
	autofree char *text = data_base64_encode((struct str){ packed, len });
	return json_string_nocheck(text);
}

bool sql_history_unpack(const json_t *packed, struct buf *out)
{
	_cleanup_buf_ struct buf bytes = BUF_INIT(json_string_length(packed));
	if (!json_is_string(packed) || data_base64_decode(data_str(packed), &bytes) < 0)
		return false;
	const unsigned long long len = ZSTD_getFrameContentSize(bytes.p, bytes.len);
	char *to = len <= out->max ? buf_reserve(out, len) : NULL;
	if (!to || ZSTD_decompress(to, len, bytes.p, bytes.len) != len)
		return false;
	to[len] = '\0';
	out->len += len;
	return true;
}

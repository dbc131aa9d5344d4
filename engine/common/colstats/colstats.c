#include "engine/common/colstats/colstats.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/crc.h"
#include "lib/data/json.h"

#define MAGIC "ROOST-TALLY 1 "

enum { HEAD_MAX = 64, COLUMNS_MAX = 4096 };

void colstats_free(struct colstats *t)
{
	if (!t)
		return;
	for (size_t i = 0; i < t->n_columns; i++) {
		free(t->columns[i].name);
		free(t->columns[i].type);
		free(t->columns[i].min);
		free(t->columns[i].max);
	}
	free(t->columns);
	buf_free(&t->sample);
	free(t);
}

static char *text_or_null(const json_t *from, const char *key)
{
	const char *text = json_string_value(json_object_get(from, key));
	return text ? xstrdup(text) : NULL;
}

static int column_from(const json_t *from, int64_t seen, struct colstats_column *c, struct err *err)
{
	c->name = text_or_null(from, "name");
	c->type = text_or_null(from, "type");
	c->min = text_or_null(from, "min");
	c->max = text_or_null(from, "max");
	c->nulls = data_get_int(from, "nulls", -1);
	if (!c->name || !c->type)
		return err_set(err, -EBADMSG, "name and type are missing");
	if (c->nulls < 0 || c->nulls > seen)
		return err_set(err, -EBADMSG, "nulls: must be 0 to %" PRId64, seen);
	const json_t *halves = json_object_get(from, "ndv");
	for (size_t i = 0; i < 2; i++) {
		colstats_ndv_init(&c->ndv[i]);
		if (!colstats_ndv_merge_text(&c->ndv[i],
		                             json_string_value(json_array_get(halves, i))))
			return err_set(err, -EBADMSG, "ndv[%zu]: no sketch", i);
	}
	return 0;
}

int colstats_from_json(const json_t *from, struct colstats **ret, struct err *err)
{
	_cleanup_(colstats_freep) struct colstats *t = xcalloc(1, sizeof(*t));
	const json_t *columns = json_object_get(from, "columns");
	size_t n = json_array_size(columns);
	t->sample.max = COLSTATS_BYTES_MAX;
	t->rows = data_get_int(from, "rows", -1);
	t->seen = data_get_int(from, "seen", -1);
	if (t->rows < 0 || t->seen < 0 || t->seen > t->rows)
		return err_set(err, -EBADMSG, "rows, seen: must be counts");
	if (n < 1 || n > COLUMNS_MAX)
		return err_set(err, -EBADMSG, "columns: must be a list of 1 to %d", COLUMNS_MAX);
	t->columns = xcalloc(n, sizeof(*t->columns));
	while (t->n_columns < n) {
		size_t i = t->n_columns++;
		int rc = column_from(json_array_get(columns, i), t->seen, &t->columns[i], err);
		if (rc < 0) {
			(void)err_wrap(err, "columns[%zu]", i);
			return rc;
		}
	}
	*ret = TAKE_PTR(t);
	return 0;
}

json_t *colstats_json(const struct colstats *t)
{
	json_t *columns = json_array();
	for (size_t i = 0; i < t->n_columns; i++) {
		const struct colstats_column *c = &t->columns[i];
		(void)json_array_append_new(
			columns,
			json_pack("{s:s, s:s, s:I, s:s*, s:s*, s:[s,s]}", "name", c->name, "type",
		                  c->type, "nulls", (json_int_t)c->nulls, "min", c->min, "max",
		                  c->max, "ndv", c->ndv[0].text, c->ndv[1].text));
	}
	return json_pack("{s:I, s:I, s:o}", "rows", (json_int_t)t->rows, "seen",
	                 (json_int_t)t->seen, "columns", columns);
}

static int seal(struct str json, struct str sample, struct buf *out)
{
	uint32_t crc = crc32c(crc32c(0, json.p, json.len), sample.p, sample.len);
	(void)buf_addf(out, MAGIC "%08" PRIx32 " %zu\n", crc, json.len);
	(void)buf_add(out, json.p, json.len);
	(void)buf_add(out, sample.p, sample.len);
	return out->overflow ? -E2BIG : 0;
}

int colstats_seal(struct str json, struct buf *out)
{
	return seal(json, (struct str){ "", 0 }, out);
}

int colstats_encode(const struct colstats *t, struct buf *out)
{
	_cleanup_json_ json_t *json = colstats_json(t);
	autofree char *text = data_json_text(json);
	return seal(str_of(text), (struct str){ buf_cstr(&t->sample), t->sample.len }, out);
}

/* "CRC LENGTH" of the first line; what follows it comes back in *rest. */
static int head(struct str *rest, uint32_t *ret_crc, uint64_t *ret_len)
{
	struct str line, crc;
	const char *end = memchr(rest->p, '\n', rest->len < HEAD_MAX ? rest->len : HEAD_MAX);
	if (!end || !str_starts(*rest, MAGIC))
		return -EBADMSG;
	line = (struct str){ rest->p + sizeof(MAGIC) - 1,
		             (size_t)(end - rest->p) - (sizeof(MAGIC) - 1) };
	*rest = (struct str){ end + 1, rest->len - (size_t)(end + 1 - rest->p) };
	char hex[9] = "", *stop = NULL;
	if (!str_split(&line, ' ', &crc) || crc.len != 8 || str_to_u64(line, ret_len) < 0)
		return -EBADMSG;
	memcpy(hex, crc.p, 8);
	*ret_crc = (uint32_t)strtoul(hex, &stop, 16);
	return *stop || *ret_len > rest->len ? -EBADMSG : 0;
}

int colstats_decode(struct str bytes, struct colstats **ret, struct err *err)
{
	_cleanup_json_ json_t *json = NULL;
	_cleanup_(colstats_freep) struct colstats *t = NULL;
	uint32_t crc = 0;
	uint64_t len = 0;
	if (bytes.len > COLSTATS_BYTES_MAX)
		return err_set(err, -E2BIG, "statistics: at most %d bytes", COLSTATS_BYTES_MAX);
	if (!bytes.len || head(&bytes, &crc, &len) < 0)
		return err_set(err, -EBADMSG, "statistics: no known form");
	if (crc32c(0, bytes.p, bytes.len) != crc)
		return err_set(err, -EBADMSG, "statistics: wrong checksum");
	int rc = data_json_parse((struct str){ bytes.p, (size_t)len }, &json, err);
	if (rc == 0)
		rc = colstats_from_json(json, &t, err);
	if (rc < 0) {
		autofree char *why = xstrdup(err ? err->msg : "");
		return err_set(err, -EBADMSG, "statistics: %s", why);
	}
	(void)buf_add(&t->sample, bytes.p + len, bytes.len - (size_t)len);
	*ret = TAKE_PTR(t);
	return 0;
}

bool colstats_is_of(const struct colstats *t, const json_t *columns)
{
	if (json_array_size(columns) != t->n_columns)
		return false;
	for (size_t i = 0; i < t->n_columns; i++) {
		const json_t *c = json_array_get(columns, i);
		const char *name = json_string_value(json_object_get(c, "name"));
		const char *type = json_string_value(json_object_get(c, "type"));
		if (!name || !type || strcmp(name, t->columns[i].name) != 0 ||
		    strcmp(type, t->columns[i].type) != 0)
			return false;
	}
	return true;
}

/* NULL was hashed like a value. */
static double count(const struct colstats_column *c, const struct colstats_ndv *s)
{
	double n = colstats_ndv_count(s) - (c->nulls > 0);
	return n > 0 ? n : 0;
}

/* Rows that were not seen hold values that were not seen: as many as the halves have of their own. What both have
 * in common says how many there are in all (capture and recapture); nearly nothing in common means that values are as
 * many as rows, so many to each. */
double colstats_distinct(const struct colstats *t, size_t column, int64_t rows)
{
	static const double noise = 0.08; /* two sketches' */
	const struct colstats_column *c = &t->columns[column];
	struct colstats_ndv both = c->ndv[0];
	colstats_ndv_merge(&both, &c->ndv[1]);
	double a = count(c, &c->ndv[0]), b = count(c, &c->ndv[1]);
	double seen = count(c, &both), most = (double)rows - colstats_nulls(t, column, rows);
	double all = seen;
	if (t->seen < rows && t->seen > 0 && a > 0 && b > 0) {
		double shared = a + b - seen, grown = seen * (double)rows / (double)t->seen;
		all = shared > noise * (a < b ? a : b) ? a * b / shared : grown;
		all = all < seen ? seen : all;
		all = all > grown ? grown : all;
	}
	return all > most ? most : all;
}

double colstats_nulls(const struct colstats *t, size_t column, int64_t rows)
{
	double nulls = (double)t->columns[column].nulls;
	return t->seen && rows > t->seen ? nulls * (double)rows / (double)t->seen : nulls;
}

#include "engine/common/formats/records.h"

#include <errno.h>

#include "engine/common/formats/literal.h"
#include "engine/common/formats/typed.h"
#include "engine/common/types/json.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

void records_init(struct records *r, bool json, const json_t *options, size_t fields)
{
	const char *delimiter = data_text(options, "row_delimiter");
	*r = (struct records){ .json = json,
		               .typed = data_get_bool(options, "typed_rows", false),
		               .strip_array = data_get_bool(options, "strip_outer_array", false),
		               .root = data_get_str(options, "json_root"),
		               .delimiter = *delimiter ? delimiter : "\n",
		               .skip = data_get_int(options, "skip_header", 0),
		               .fields = fields,
		               .rest = STR_LIT("") };
	csv_dialect_init(&r->csv, options);
}

static bool is_one_record(const struct records *r, struct str text)
{
	autofree char *scratch = text.len <= RECORDS_BYTES_MAX ? xmalloc(text.len + 1) : NULL;
	return scratch && csv_split(&r->csv, text, scratch, NULL, 0) == r->fields;
}

/* A file without the expected line end may use another system's throughout. */
static const char *delimiter_of(const struct records *r, struct str text)
{
	if ((strcmp(r->delimiter, "\n") != 0 && strcmp(r->delimiter, "\r\n") != 0) ||
	    memmem(text.p, text.len, r->delimiter, strlen(r->delimiter)))
		return r->delimiter;
	const char *other = memchr(text.p, '\n', text.len)   ? "\n"
	                    : memchr(text.p, '\r', text.len) ? "\r"
	                                                     : NULL;
	return other && (str_ends(text, other) || !is_one_record(r, text)) ? other : r->delimiter;
}

static int no_root(const struct records *r, struct err *err)
{
	return err_set(err, -EINVAL, "json_root: there is no %s in the file", r->root);
}

static int unstripped(struct err *err)
{
	return err_set(err, -EINVAL,
	               "the file is a list of JSON values: set strip_outer_array to true, so that "
	               "each of them becomes a row");
}

static int open_typed(struct records *r, struct str value, struct err *err)
{
	struct buf none = BUF_INIT(0); /* a root has no wildcard */
	if (r->root && typed_kind(value = typed_find(value, str_of(r->root), &none)) == TYPED_NULL)
		return no_root(r, err);
	const bool array = typed_kind(value) == TYPED_ARRAY;
	if (array && !r->root && !r->strip_array)
		return unstripped(err);
	r->rest = array && r->strip_array ? typed_content(value) : value;
	return 0;
}

int records_open(struct records *r, struct str document, struct err *err)
{
	if (r->typed)
		return open_typed(r, document, err);
	size_t bom = str_starts(document, "\xef\xbb\xbf") ? 3 : 0;
	if (str_starts(document, "\xff\xfe") || str_starts(document, "\xfe\xff") ||
	    (document.len >= 2 && (!document.p[0] || !document.p[1])))
		return err_set(err, -EINVAL, "the file is UTF-16: save it as UTF-8");
	if (str_starts(document, "\x1f\x8b") || str_starts(document, "\x28\xb5\x2f\xfd"))
		return err_set(err, -EINVAL, "the file is compressed: specify its compression");
	r->document = document;
	r->rest = (struct str){ document.p + bom, document.len - bom };
	r->items = (struct str){ 0 };
	r->line = 0;
	const char *delimiter = r->json ? r->delimiter : delimiter_of(r, r->rest);
	if (!str_eqs((struct str){ r->csv.delimiter.text, r->csv.delimiter.len }, delimiter))
		csv_mark_init(&r->csv.delimiter, delimiter);
	return 0;
}

static int next_csv(struct records *r, struct str *ret, struct err *err)
{
	const struct csv_mark *delimiter = &r->csv.delimiter;
	while (r->rest.len) {
		struct csv_scan scan = { 0 };
		size_t n = csv_scan(&r->csv, &scan, r->rest), used = n ? n : r->rest.len;
		r->line++;
		/* Not a filtered row: it would hide every row after the quote. */
		if (scan.quoted)
			return err_set(err, -EINVAL,
			               "enclose: the quoted field in line %lld is not closed",
			               (long long)r->line);
		*ret = (struct str){ r->rest.p, n ? n - delimiter->len : used };
		r->rest = (struct str){ r->rest.p + used, r->rest.len - used };
		if (!n && (str_eqs(*ret, "\n") || str_eqs(*ret, "\r\n")))
			break; /* added by an editor after the last delimiter */
		ret->len -= *delimiter->text == '\n' && ret->len && ret->p[ret->len - 1] == '\r';
		if (ret->len && r->line > r->skip)
			return 0;
	}
	return RECORDS_END;
}

static int malformed(const struct records *r, struct str at, struct err *err)
{
	return err_set(err, -EINVAL, "Malformed JSON at byte %zu%s",
	               (size_t)(at.p - r->document.p) + 1,
	               at.len ? "" : ": unexpected end of data");
}

/* Returns RECORDS_END at the end of the array. */
static int next_item(struct records *r, struct str *ret, struct err *err)
{
	if (literal_accept(&r->items, ']')) {
		r->rest = r->root ? r->rest : r->items;
		r->items.p = NULL;
		return RECORDS_END;
	}
	if (literal_json(&r->items, ret) &&
	    (literal_accept(&r->items, ',') || str_starts(r->items, "]")))
		return 0;
	return malformed(r, r->items, err);
}

static int next_json(struct records *r, struct str *ret, struct err *err)
{
	for (;;) {
		int rc = r->items.p ? next_item(r, ret, err) : RECORDS_END;
		if (rc != RECORDS_END)
			return rc;
		r->rest = str_trim(r->rest);
		if (!r->rest.len)
			return RECORDS_END;
		*ret = r->rest;
		if ((r->root || *ret->p != '[') && !literal_json(&r->rest, ret))
			return malformed(r, r->rest, err);
		if (r->root && !types_json_find(*ret, str_of(r->root), ret))
			return no_root(r, err);
		if (*ret->p != '[' || (r->root && !r->strip_array))
			return 0;
		if (!r->strip_array)
			return unstripped(err);
		r->items = (struct str){ ret->p + 1, ret->len - 1 };
	}
}

int records_next(struct records *r, struct str *ret, struct err *err)
{
	if (r->typed)
		return typed_next(&r->rest, NULL, ret) ? 0 : RECORDS_END;
	int rc = r->json ? next_json(r, ret, err) : next_csv(r, ret, err);
	if (rc == 0 && ret->len > RECORDS_BYTES_MAX)
		rc = err_set(err, -EINVAL, "a row exceeds the limit of %d MB",
		             RECORDS_BYTES_MAX >> 20);
	if (rc < 0) {
		r->rest.len = 0;
		r->items.p = NULL;
	}
	return rc;
}

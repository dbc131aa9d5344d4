#include "engine/common/rowset/routes.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/mem.h"
#include "lib/data/json.h"

static void add_field(struct buf *out, const char *text)
{
	if (text)
		data_json_add_int(out, (int64_t)strlen(text));
	(void)buf_addc(out, text ? ':' : '-');
	(void)buf_adds(out, text ? text : "");
}

void rowset_route_add(struct buf *out, int64_t id, const char *name, const char *const *values,
                      size_t columns)
{
	_cleanup_buf_ struct buf tuple = BUF_INIT(out->max);
	char number[24];
	(void)snprintf(number, sizeof(number), "%lld", (long long)id);
	(void)buf_addc(out, columns ? 'l' : 'r');
	add_field(out, number);
	add_field(out, name);
	for (size_t i = 0; i < (columns ? columns : 2); i++)
		add_field(columns ? &tuple : out, values[i]);
	if (columns)
		add_field(out, buf_cstr(&tuple));
}

static bool skip(struct str *rest, char c)
{
	if (!rest->len || *rest->p != c)
		return false;
	*rest = (struct str){ rest->p + 1, rest->len - 1 };
	return true;
}

static bool read_field(struct str *rest, struct str *ret)
{
	size_t len = 0;
	if (skip(rest, '-'))
		return true;
	for (; len < rest->len && *rest->p >= '0' && *rest->p <= '9'; rest->p++, rest->len--)
		len = len * 10 + (size_t)(*rest->p - '0');
	if (!skip(rest, ':') || len > rest->len)
		return false;
	*ret = (struct str){ rest->p, len };
	*rest = (struct str){ rest->p + len, rest->len - len };
	return true;
}

bool rowset_route_next(struct str *rest, struct rowset_route *ret)
{
	struct str at = *rest;
	*ret = (struct rowset_route){ .range = skip(&at, 'r') };
	bool ok = (ret->range || skip(&at, 'l')) && read_field(&at, &ret->id) && ret->id.len &&
	          read_field(&at, &ret->name) && read_field(&at, &ret->from) &&
	          (!ret->range || read_field(&at, &ret->to));
	if (ok)
		*rest = at;
	return ok;
}

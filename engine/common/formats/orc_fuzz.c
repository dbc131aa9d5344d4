#include "engine/common/formats/orc.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool walk(struct orc *o, const struct orc_column *c, int *left, struct err *err)
{
	struct orc_value v = { 0 };
	if (--*left < 0 || orc_next(o, c, &v, err) < 0)
		return false;
	if (!v.null)
		(void)str_hash(v.bytes, 0);
	for (__int128 n = v.null || !c->n_kids    ? 0
	                  : c->kind == ORC_STRUCT ? 1
	                                          : v.number;
	     n > 0; n--)
		for (size_t i = 0; i < c->n_kids; i++)
			if (!walk(o, c->kids[i], left, err))
				return false;
	return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct str in = { (const char *)data, size };
	struct err err = ERR_INIT;
	_cleanup_(orc_closep) struct orc *o = NULL;
	uint64_t rows = 0;
	int left = 20000;
	if (orc_open(in, &o, &err) < 0)
		return 0;
	while (orc_next_stripe(o, &rows, &err) == 0)
		while (rows--)
			if (!walk(o, orc_root(o), &left, &err))
				return 0;
	return 0;
}

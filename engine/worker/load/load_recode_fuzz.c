/* However the bytes are cut, the result is the same. */
#include <stdlib.h>

#include "engine/worker/load/load_recode.h"
#include "lib/data/json.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void recode(struct str bytes, size_t piece, struct buf *out)
{
	_cleanup_json_ json_t *dialect =
		json_pack("{s:s, s:s, s:s, s:s}", "column_separator", "|~|", "row_delimiter", "|~",
	                  "enclose", "'", "escape", "\\");
	struct node_recode *r = node_recode_new(dialect);
	for (; bytes.len > piece; bytes = (struct str){ bytes.p + piece, bytes.len - piece })
		(void)node_recode_add(r, (struct str){ bytes.p, piece }, false, out);
	(void)node_recode_add(r, bytes, true, out);
	node_recode_free(r);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_buf_ struct buf whole = BUF_INIT(4 * size + 4), cut = BUF_INIT(4 * size + 4);
	recode((struct str){ (const char *)data, size }, size, &whole);
	recode((struct str){ (const char *)data, size }, 1 + size % 7, &cut);
	if (whole.overflow || !str_eq(buf_str(&whole), buf_str(&cut)))
		abort();
	return 0;
}

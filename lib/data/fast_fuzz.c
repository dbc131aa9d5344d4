/* The fast paths agree with jansson. */
#include "lib/base/mem.h"
#include "lib/data/fast.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_json_ json_t *fast = data_fast_parse((struct str){ (const char *)data, size });
	_cleanup_json_ json_t *slow = json_loadb((const char *)data, size,
	                                         JSON_DECODE_ANY | JSON_REJECT_DUPLICATES, NULL);
	if (fast && !json_equal(fast, slow))
		abort();
	for (int sorted = 0; slow && sorted < 2; sorted++) {
		_cleanup_buf_ struct buf text = BUF_INIT(JSON_TEXT_MAX);
		autofree char *want = json_dumps(slow, JSON_COMPACT | JSON_ENCODE_ANY |
		                                               (sorted ? JSON_SORT_KEYS : 0));
		if (!data_fast_dump(fast ? fast : slow, sorted, &text) ||
		    !str_eqs(buf_str(&text), want))
			abort();
	}
	return 0;
}

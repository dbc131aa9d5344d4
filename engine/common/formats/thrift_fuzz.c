#include <errno.h>

#include "engine/common/formats/bytes.h"
#include "engine/common/formats/thrift.h"
#include "lib/data/json.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static int take(void *arg, void *to, size_t n, struct err *err)
{
	struct str got = bytes_take(arg, n);
	memcpy(to, got.p, got.len);
	return got.len == n ? 0 : err_set(err, -EIO, "it ends");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct str in = { (const char *)data, size };
	struct err err = ERR_INIT;
	struct bytes rest = bytes_of(in);
	_cleanup_json_ json_t *reply = NULL, *call = NULL;
	_cleanup_buf_ struct buf again = BUF_INIT(THRIFT_BYTES_MAX);
	if (thrift_reply(take, &rest, &reply, &err) >= 0)
		thrift_call("m", reply, &again);
	rest = bytes_of(in);
	if (thrift_request(take, &rest, size, &call, &err) == 0)
		thrift_respond(call, json_incref(json_object_get(call, "arguments")), &again);
	return 0;
}

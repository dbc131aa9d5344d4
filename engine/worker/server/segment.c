#include "engine/worker/server/segment.h"

#include <fcntl.h>
#include <unistd.h>

#include "engine/worker/node/transcode.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

void node_rpc_segment(void *arg, struct http_req *req)
{
	struct node *n = arg;
	_cleanup_json_ json_t *message = node_message(req);
	if (!message)
		return;
	struct store_cached *segment = node_transcoded(n->transcoder, data_text(message, "name"),
	                                               json_object_get(message, "columns"));
	_cleanup_(fd_closep) int fd =
		segment ? open(store_cached_path(segment), O_RDONLY | O_CLOEXEC) : -1;
	off_t size = fd < 0 ? -1 : lseek(fd, 0, SEEK_END);
	if (segment)
		store_cache_release(n->cache, segment);
	if (size <= 0)
		http_answer(req, 404, "application/octet-stream", STR_LIT(""));
	else
		http_answer_file(req, "application/octet-stream", TAKE_FD(fd), 0, (uint64_t)size);
}

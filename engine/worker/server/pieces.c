#include "engine/worker/server/pieces.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/common/exec/stream.h"
#include "engine/worker/node/donor.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

static json_t *list_pieces(struct store_cache *cache, const char *prefix)
{
	json_t *list = json_array();
	store_pins found = { 0 };
	struct stat st;
	store_cache_find_all(cache, prefix, &found);
	for (size_t i = 0; i < found.n; i++) {
		const char *id = store_cached_file(found.v[i]) + strlen(prefix);
		if (str_eqs(str_of(strchr(id, '.')), EXEC_PIECE_SUFFIX) &&
		    stat(store_cached_path(found.v[i]), &st) == 0)
			json_array_append_new(list,
			                      json_pack("{s:s%, s:I}", "id", id, strcspn(id, "."),
			                                "bytes", (json_int_t)st.st_size));
	}
	store_cache_release_all(cache, &found);
	return list;
}

static void answer_lists(struct store_cache *cache, const json_t *prefixes, struct http_req *req)
{
	json_t *lists = json_array();
	_cleanup_json_ json_t *answer = json_pack("{s:i, s:o}", "v", RPC_VERSION, "pieces", lists);
	DATA_EACH(prefix, prefixes)
		if (prefix_at < NODE_DONOR_PREFIXES_MAX && json_is_string(prefix))
			json_array_append_new(lists, list_pieces(cache, json_string_value(prefix)));
	autofree char *text = data_json_text(answer);
	http_answer_json(req, 200, text);
}

/* -1 if it is not cached. */
static int open_piece(struct store_cache *cache, const char *file, off_t *ret_size)
{
	store_pins found = { 0 };
	struct stat st;
	if (str_ends(str_of(file), EXEC_PIECE_SUFFIX))
		store_cache_find_all(cache, file, &found);
	const int fd = found.n ? open(store_cached_path(found.v[0]), O_RDONLY | O_CLOEXEC) : -1;
	store_cache_release_all(cache, &found);
	*ret_size = fd >= 0 && fstat(fd, &st) == 0 ? st.st_size : 0;
	return fd;
}

static bool add_piece(struct store_cache *cache, const json_t *wanted, struct buf *out)
{
	off_t size = 0;
	_cleanup_(fd_closep) int fd = open_piece(cache, data_text(wanted, "piece"), &size);
	char *to = size && size == data_get_int(wanted, "bytes", 0) ? buf_reserve(out, (size_t)size)
	                                                            : NULL;
	if (!to || fd_read_exact(fd, to, (size_t)size, &(struct err)ERR_INIT) != 0)
		return false;
	out->len += (size_t)size;
	return true;
}

static void answer_batch(struct store_cache *cache, const json_t *batch, struct http_req *req)
{
	_cleanup_buf_ struct buf body = BUF_INIT(NODE_DONOR_BATCH_BYTES + 1);
	bool all = json_array_size(batch) <= NODE_DONOR_BATCH_PIECES;
	DATA_EACH(wanted, batch)
		all = all && add_piece(cache, wanted, &body);
	http_answer(req, all ? 200 : 404, "application/octet-stream",
	            all ? buf_str(&body) : STR_LIT(""));
}

void node_rpc_pieces(void *arg, struct http_req *req)
{
	struct node *n = arg;
	_cleanup_json_ json_t *message = node_message(req);
	if (!message)
		return;
	if (json_object_get(message, "prefixes")) {
		answer_lists(n->cache, json_object_get(message, "prefixes"), req);
		return;
	}
	if (json_object_get(message, "batch")) {
		answer_batch(n->cache, json_object_get(message, "batch"), req);
		return;
	}
	off_t size = 0;
	_cleanup_(fd_closep) int fd = open_piece(n->cache, data_text(message, "piece"), &size);
	if (size <= 0)
		http_answer(req, 404, "application/octet-stream", STR_LIT(""));
	else
		http_answer_file(req, "application/octet-stream", TAKE_FD(fd), 0, (uint64_t)size);
}

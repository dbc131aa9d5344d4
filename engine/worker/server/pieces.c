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

static struct store_cached *find_piece(struct store_cache *cache, const char *file)
{
	store_pins found = { 0 };
	if (str_ends(str_of(file), EXEC_PIECE_SUFFIX))
		store_cache_find_all(cache, file, &found);
	struct store_cached *piece = found.n ? found.v[--found.n] : NULL;
	store_cache_release_all(cache, &found);
	return piece;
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
	struct store_cached *piece = find_piece(n->cache, data_text(message, "piece"));
	_cleanup_(fd_closep) int fd =
		piece ? open(store_cached_path(piece), O_RDONLY | O_CLOEXEC) : -1;
	off_t size = fd < 0 ? -1 : lseek(fd, 0, SEEK_END);
	if (piece)
		store_cache_release(n->cache, piece);
	if (size <= 0)
		http_answer(req, 404, "application/octet-stream", STR_LIT(""));
	else
		http_answer_file(req, "application/octet-stream", TAKE_FD(fd), 0, (uint64_t)size);
}

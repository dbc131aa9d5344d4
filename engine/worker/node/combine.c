/* A combining task: it has no statement, and needs no executor. */
#include <fcntl.h>

#include "engine/common/exchange/combine.h"
#include "engine/common/exec/inbox.h"
#include "engine/worker/node/node_priv.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

static int finish(struct xchg_writer *w, uint32_t partitions, json_t *columns, json_t **ret,
                  struct err *err)
{
	const uint64_t *rows = NULL, *bytes = NULL;
	json_int_t all_rows = 0, all_bytes = 0;
	int rc = xchg_writer_finish(w, &rows, &bytes, err);
	if (rc < 0)
		return rc;
	json_t *sizes = json_array();
	for (uint32_t i = 0; i < partitions; i++) {
		all_rows += (json_int_t)rows[i];
		all_bytes += (json_int_t)bytes[i];
		json_array_append_new(sizes, json_pack("{s:I, s:I}", "rows", (json_int_t)rows[i],
		                                       "bytes", (json_int_t)bytes[i]));
	}
	*ret = json_pack("{s:I, s:I, s:o, s:O*}", "rows", all_rows, "bytes", all_bytes,
	                 "partitions", sizes, "columns", columns);
	return 0;
}

/* A part is in memory only if its producer could not store it. */
static int open_input(const struct node_ctx *c, const json_t *file, struct err *err)
{
	const struct exec_inbox_part held = { data_get_int(file, "inbox", 0),
		                              data_get_int(file, "bytes", 0) };
	if (held.bytes) {
		autofree char *path = xasprintf("%s/held-%lld.rx", c->scratch, (long long)held.at);
		return exec_inbox_save(&held, path, err);
	}
	int fd = open(data_text(file, "path"), O_RDONLY | O_CLOEXEC);
	return fd < 0 ? err_errno(err, "an input to combine") : fd;
}

int node_combine(struct node_ctx *c, const json_t *run, const json_t *request, json_t **ret_reply)
{
	struct err err = ERR_INIT;
	const json_t *input = data_get(request, "inputs.0"),
		     *files = json_object_get(input, "files");
	const char *path = data_get_str(request, "output.path");
	uint32_t partitions = (uint32_t)data_get_int(request, "output.partitions", 1);
	size_t n = 0;
	autofree struct xchg_run *runs = xcalloc(json_array_size(files) + 1, sizeof(*runs));
	_cleanup_(xchg_writer_freep) struct xchg_writer *w = NULL;
	_cleanup_(fd_closep) int fd = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	int rc = fd < 0 ? err_errno(&err, "%s", path) : 0;
	for (; rc == 0 && n < json_array_size(files); n++) {
		const json_t *file = json_array_get(files, n);
		runs[n].first = (uint32_t)data_get_int(file, "from", 0);
		runs[n].fd = open_input(c, file, &err);
		rc = runs[n].fd < 0 ? runs[n].fd : 0;
	}
	if (rc == 0)
		rc = xchg_combine(runs, n, (uint32_t)data_get_int(run, "from", 0),
		                  (uint32_t)data_get_int(run, "to", 0), partitions, fd, &w, &err);
	if (rc == 0)
		rc = finish(w, partitions, json_object_get(input, "columns"), ret_reply, &err);
	for (size_t i = 0; i < n; i++)
		fd_closep(&runs[i].fd);
	return rc < 0 ? node_ctx_fail_err(c, &err) : 0;
}

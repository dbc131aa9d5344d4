#include "engine/executor/scan/stub_index.h"

#include <stdatomic.h>
#include <sys/stat.h>

#include "engine/common/segment/value.h"
#include "lib/base/mem.h"

enum { HINTS = 1 << 15 };

/* A race may mix two entries, which is as harmless as an outdated one. */
static struct hint {
	_Atomic uint64_t path, device, inode;
} hints[HINTS];

static int by_inode(const void *a, const void *b)
{
	const struct scan_stub *x = a, *y = b;
	if (x->inode != y->inode)
		return x->inode < y->inode ? -1 : 1;
	return x->device < y->device ? -1 : x->device > y->device;
}

/* Sets the device and inode. False: the file is missing. */
static bool identify(struct scan_stub *stub, bool from_hint)
{
	const uint64_t hash = segment_hash_bytes(str_of(stub->path));
	struct hint *hint = &hints[hash % HINTS];
	struct stat st;
	if (from_hint && hint->path == hash) {
		stub->device = hint->device;
		stub->inode = hint->inode;
		return true;
	}
	if (stat(stub->path, &st) < 0)
		return false;
	hint->device = stub->device = st.st_dev;
	hint->inode = stub->inode = st.st_ino;
	hint->path = hash;
	stub->is_checked = true;
	return true;
}

static struct scan_stubs list_stubs(const json_t *stream, bool from_hints)
{
	const json_t *lists[] = { json_object_get(stream, "objects"),
		                  json_object_get(stream, "uncached") };
	struct scan_stubs all = { .v = xcalloc(json_array_size(lists[0]) +
		                                       json_array_size(lists[1]) + 1,
		                               sizeof(*all.v)) };
	uint32_t number = 0;
	for (size_t i = 0; i < ARRAY_LEN(lists); i++)
		DATA_EACH(path, lists[i]) {
			struct scan_stub stub = { .path = json_string_value(path),
				                  .number = number++,
				                  .uncached = i > 0 };
			if (stub.path && identify(&stub, from_hints))
				all.v[all.n++] = stub;
		}
	qsort(all.v, all.n, sizeof(*all.v), by_inode);
	return all;
}

static bool confirm(struct scan_stub *stub)
{
	struct scan_stub now = *stub;
	if (!stub->is_checked)
		stub->is_checked = identify(&now, false) && by_inode(&now, stub) == 0;
	return stub->is_checked;
}

const struct scan_stub *scan_stub_find(struct scan_stub_index *index, const struct scan_stub *key)
{
	if (!index->remembered.v)
		index->remembered = list_stubs(index->stream, true);
	struct scan_stub *stub =
		bsearch(key, index->remembered.v, index->remembered.n, sizeof(*key), by_inode);
	if (stub && confirm(stub))
		return stub;
	if (!index->checked.v)
		index->checked = list_stubs(index->stream, false);
	return bsearch(key, index->checked.v, index->checked.n, sizeof(*key), by_inode);
}

void scan_stub_index_release(struct scan_stub_index *index)
{
	free(index->remembered.v);
	free(index->checked.v);
}

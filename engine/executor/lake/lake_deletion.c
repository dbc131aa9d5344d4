/* roost_deleted({files:[{path, offset, of}…], fields}): two BIGINT columns, the positions in each deletion vector and its `of`. */
#include "engine/common/formats/deletion_vector.h"
#include "engine/executor/lake/lake_reader.h"
#include "lib/data/json.h"

struct deleted {
	struct deletion_vector vector;
	size_t at;
	int64_t of;
};

static int deleted_open(const json_t *argument, const json_t *file, struct str bytes, void **ret,
                        struct err *err)
{
	struct deleted *d = *ret = xcalloc(1, sizeof(*d));
	struct bytes in = bytes_of(bytes);
	(void)argument;
	(void)bytes_take(&in, (uint64_t)data_get_int(file, "offset", 0));
	d->of = data_get_int(file, "of", 0);
	return deletion_vector_open(bytes_take(&in, bytes_left(&in)), &d->vector, err);
}

static int deleted_read(void *state, const duckdb_vector *vectors, struct err *err)
{
	struct deleted *d = state;
	if (d->at == d->vector.n) {
		d->at = 0;
		if (deletion_vector_next(&d->vector, err) < 0)
			return err->code;
	}
	size_t left = d->vector.n - d->at,
	       n = left < duckdb_vector_size() ? left : duckdb_vector_size();
	for (size_t k = 0; k < 2; k++) {
		int64_t *to = vectors[k] ? duckdb_vector_get_data(vectors[k]) : NULL;
		for (size_t i = 0; to && i < n; i++)
			to[i] = k ? d->of : d->vector.base + d->vector.low[d->at + i];
	}
	d->at += n;
	return (int)n;
}

const struct duck_lake_reader duck_deletion_reader = { "roost_deleted", deleted_open, deleted_read,
	                                               free };

/* Bytes that are read as a nested value are written as bytes that read as the same value. */
#include "engine/executor/scan/nested.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define autotype _cleanup_(duckdb_destroy_logical_type) duckdb_logical_type

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	autotype key = duckdb_create_logical_type(DUCKDB_TYPE_VARCHAR);
	autotype number = duckdb_create_logical_type(DUCKDB_TYPE_SMALLINT);
	autotype list = duckdb_create_list_type(number);
	autotype map = duckdb_create_map_type(key, list);
	_cleanup_(duckdb_destroy_data_chunk) duckdb_data_chunk chunk =
		duckdb_create_data_chunk(&map, 1);
	duckdb_vector v = duckdb_data_chunk_get_vector(chunk, 0);
	_cleanup_(scan_shape_freep) struct scan_shape *shape = scan_shape_new(v);
	_cleanup_buf_ struct buf first = BUF_INIT(SEGMENT_PAGE_MAX),
				 second = BUF_INIT(SEGMENT_PAGE_MAX);
	if (!scan_nested_read(shape, (struct str){ (const char *)data, size }, v, 0))
		return 0;
	scan_nested_write(shape, v, 0, &first);
	if (scan_nested_read(shape, buf_str(&first), v, 1))
		scan_nested_write(shape, v, 1, &second);
	if (!str_eq(buf_str(&first), buf_str(&second)))
		abort();
	return 0;
}

/* Bytes that are read as a nested value are written as bytes that read as the same value,
 * and a page of them decodes as single values do. */
#include "engine/executor/scan/nested.h"

#include <stdlib.h>

#include "engine/executor/scan/elements.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define autotype _cleanup_(duckdb_destroy_logical_type) duckdb_logical_type

static void expect(const struct scan_shape *shape, duckdb_vector v, size_t row, struct str wanted)
{
	_cleanup_buf_ struct buf written = BUF_INIT(SEGMENT_PAGE_MAX);
	scan_nested_write(shape, v, row, &written);
	if (!str_eq(buf_str(&written), wanted))
		abort();
}

static void check(duckdb_logical_type type, struct str bytes)
{
	_cleanup_(duckdb_destroy_data_chunk) duckdb_data_chunk chunk =
		duckdb_create_data_chunk(&type, 1);
	duckdb_vector v = duckdb_data_chunk_get_vector(chunk, 0);
	_cleanup_(scan_shape_freep) struct scan_shape *shape = scan_shape_new(v);
	_cleanup_buf_ struct buf first = BUF_INIT(SEGMENT_PAGE_MAX);
	const struct segment_values values = { .nulls = (bool[]){ false, true },
		                               .strings = (struct str[]){ bytes, STR_LIT("") } };
	autofree struct segment_page *page = segment_page_of(SEGMENT_BYTES, values, 2);
	const bool valid = scan_nested_read(shape, bytes, v, 0);
	if (scan_nested_rows(shape, page, (uint16_t[]){ 0, 1, 0 }, 3, v, 2) != valid)
		abort();
	if (!valid)
		return;
	scan_nested_write(shape, v, 0, &first);
	if (!scan_nested_read(shape, buf_str(&first), v, 1) ||
	    duckdb_validity_row_is_valid(duckdb_vector_get_validity(v), 3))
		abort();
	expect(shape, v, 1, buf_str(&first));
	expect(shape, v, 2, buf_str(&first));
	expect(shape, v, 4, buf_str(&first));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct str bytes = { (const char *)data, size };
	autotype string = duckdb_create_logical_type(DUCKDB_TYPE_VARCHAR);
	autotype number = duckdb_create_logical_type(DUCKDB_TYPE_SMALLINT);
	autotype strings = duckdb_create_list_type(string);
	autotype numbers = duckdb_create_list_type(number);
	autotype map = duckdb_create_map_type(string, numbers);
	(void)scan_elements_have(bytes, 0, STR_LIT("absent"));
	(void)scan_elements_have(bytes, 2, STR_LIT("no"));
	check(strings, bytes);
	check(numbers, bytes);
	check(map, bytes);
	return 0;
}

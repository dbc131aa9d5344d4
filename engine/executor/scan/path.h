/* Path columns: the value at a path in a JSON or nested column, read like a stored column.
 *
 * A row group that stores the path as a field of the right type supplies that page and its zone map. Otherwise the page is
 * computed from the fewest pages that contain the path. Thread: a path is read-only. */
#ifndef ROOST_ENGINE_EXECUTOR_SCAN_PATH_H
#define ROOST_ENGINE_EXECUTOR_SCAN_PATH_H

#include <jansson.h>

#include "engine/executor/scan/column.h"

struct scan_path;
/* From rpc.h's PATH, in a stored column of type `from`. NULL: it is invalid, or its values are not of type `to`. */
struct scan_path *scan_path_new(const json_t *definition, const char *from,
                                const struct scan_type *to);
void scan_path_free(struct scan_path *p);
DEFINE_CLEANUP(struct scan_path, scan_path_free)

struct segment_page_info scan_path_zone(const struct scan_path *p, const struct segment *s,
                                        uint32_t column, uint32_t group);
/* Like segment_read_page(). */
int scan_path_read(const struct scan_path *p, const struct segment *s, int fd, uint32_t column,
                   uint32_t group, struct segment_page **ret, struct err *err);

/* The same from a page of the column's whole values. */
int scan_path_compute(const struct scan_path *p, const char *column,
                      const struct segment_page *values, struct segment_page **ret,
                      struct err *err);

#endif

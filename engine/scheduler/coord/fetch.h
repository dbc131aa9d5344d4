/* The bytes of a task's output, a page at a time. Thread: one owner. */
#ifndef ROOST_ENGINE_SCHEDULER_COORD_FETCH_H
#define ROOST_ENGINE_SCHEDULER_COORD_FETCH_H

#include "engine/scheduler/coord/coord_priv.h"

struct coord_pages { /* outlives its run */
	struct coord *c;
	struct coord_node node;
	char *query_id, *url;
	bool (*cancelled)(void *arg);
	void *arg;
	bool owns_files; /* the query's files on the node are dropped with it */
	bool running;    /* the task may write more, so a page may be short or empty */
	uint64_t offset; /* of the page */
	struct http_reply page;
};

/* Of the task's latest attempt. */
struct coord_pages *coord_pages_new(const struct run *r, const struct run_task *t);
void coord_pages_drop_files(struct coord_pages *s); /* if it owns them */
void coord_pages_free(void *arg);
DEFINE_CLEANUP(struct coord_pages, coord_pages_free)
char *coord_pages_url(const struct coord_pages *s, uint64_t offset); /* malloc'd */
int coord_pages_turn(struct coord_pages *s, uint64_t offset, struct err *err);
/* From its first page. One of another size is the whole output. */
uint64_t coord_output_size(const struct buf *page, const json_t *answer);
/* Copies what the current page has of these bytes, and returns their number. */
size_t coord_pages_copy(const struct coord_pages *s, uint64_t offset, void *to, size_t len);

#endif

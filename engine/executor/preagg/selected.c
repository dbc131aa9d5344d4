#include "engine/executor/preagg/selected.h"

struct group {
	size_t n;
	struct {
		uint32_t row, code;
	} rows[];
};

struct preagg_selected {
	atomic_size_t bytes;
	size_t max_bytes;
	struct group **groups;
	size_t n_groups;
	size_t starts[]; /* The position in `groups` of each part's first row group. */
};

struct preagg_selected *preagg_selected_new(const struct scan_source *s, size_t max_bytes)
{
	struct preagg_selected *x = xcalloc(1, sizeof(*x) + s->parts.n * sizeof(*x->starts));
	x->max_bytes = max_bytes;
	for (size_t i = 0; i < s->parts.n; i++) {
		x->starts[i] = x->n_groups;
		x->n_groups += s->parts.v[i].n_groups;
	}
	x->groups = (struct group **)xcalloc(x->n_groups, sizeof(*x->groups));
	return x;
}

void preagg_selected_free(struct preagg_selected *x)
{
	if (!x)
		return;
	for (size_t i = 0; i < x->n_groups; i++)
		free(x->groups[i]);
	free((void *)x->groups);
	free(x);
}

static struct group **slot_of(const struct preagg_selected *x, const struct scan_cursor *c)
{
	return &x->groups[x->starts[c->unit->part] + c->unit->group];
}

void preagg_selected_add(struct preagg_selected *x, const struct scan_cursor *c,
                         const uint16_t *rows, size_t n, const uint32_t *codes)
{
	struct group **slot = slot_of(x, c);
	const size_t bytes = sizeof(**slot) + n * sizeof(*(*slot)->rows);
	free(TAKE_PTR(*slot));
	if ((x->bytes += bytes) > x->max_bytes)
		return;
	struct group *g = *slot = xmalloc(bytes);
	g->n = n;
	for (size_t i = 0; i < n; i++) {
		g->rows[i].row = rows[i];
		g->rows[i].code = codes[rows[i]];
	}
}

bool preagg_selected_get(const struct preagg_selected *x, const struct scan_cursor *c,
                         uint32_t *codes)
{
	const struct group *g = *slot_of(x, c);
	for (size_t i = 0; g && i < g->n; i++)
		codes[g->rows[i].row] = g->rows[i].code;
	return g != NULL;
}

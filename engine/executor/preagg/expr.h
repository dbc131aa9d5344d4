/* Arithmetic and conditions over the numeric columns of a scan, a batch of rows at a time. Values have 64 bits, except for
 * decimals that need 128, which are called wide.
 *
 * Bounds prove that no step overflows its SQL type. They come from the zone maps, or else from the values of each batch: such steps are
 * called checked, and use 128 bits only for the batches that need them. A batch without a proof fails the scan. A DOUBLE is held as
 * segments store it (scan/column.h). Thread: a program is read-only; each thread has registers of its own. */
#ifndef ROOST_ENGINE_PREAGG_EXPR_H
#define ROOST_ENGINE_PREAGG_EXPR_H

#include <jansson.h>

#include "engine/common/exec/preagg.h"
#include "engine/executor/preagg/key.h"

enum { PREAGG_BATCH = 1024 };

/* Of a function that runs only where scan_kernels() are not the portable ones. SSE2 cannot compare 64-bit integers. */
#ifdef __x86_64__
#define PREAGG_FAST __attribute__((target("avx2")))
#else
#define PREAGG_FAST
#endif

/* A step runs in each phase that needs it, over the rows that are left by then. */
enum preagg_phase { PREAGG_FOR_KEYS = 1, PREAGG_FOR_WHERE = 2, PREAGG_FOR_MEASURES = 4 };

struct preagg_step {
	unsigned op, orders, phases;
	const struct preagg_operand *operand; /* then column is its key */
	struct scan_type type;
	size_t args[3], column;
	int64_t value;     /* of a constant; the power of ten of a cast, a division or a rounding */
	int64_t high;      /* the upper half of a constant */
	__int128 bound;    /* of the magnitude */
	double real_bound; /* the same of a FLOAT or DOUBLE; it may be infinite */
	bool nullable;
	bool runs_wide; /* it is wide, or an operand is */
	/* These two flags outlast a later preagg_program_init(), since they decide which states a summary has. */
	bool is_checked, has_wide_extremes;
};

struct preagg_program {
	struct preagg_step *steps;
	size_t n;
	const struct preagg_key *keys;
	size_t n_keys;
};

struct preagg_register {
	int64_t values[PREAGG_BATCH];
	uint8_t valid[PREAGG_BATCH]; /* 0 or 1 */
	int64_t high[PREAGG_BATCH];  /* the upper halves of wide values */
};

SEGMENT_INLINE bool preagg_step_is_wide(const struct preagg_step *step)
{
	return step->bound >= INT64_MAX;
}

SEGMENT_INLINE __int128 preagg_wide_value(const struct preagg_register *r, size_t i)
{
	return (__int128)((unsigned __int128)r->high[i] << 64 | (uint64_t)r->values[i]);
}

/* Returns true if a count of the step's values must evaluate the rows, to find NULLs or an overflow. */
bool preagg_step_runs_for_count(const struct preagg_step *step);

/* steps: as engine/common/exec/preagg.h describes them. The caller sets the keys.
 * It may be called early, to reject a program, but the last call comes after those are classified. */
int preagg_program_init(struct preagg_program *p, const json_t *steps, struct scan_source *s,
                        struct err *err);
void preagg_program_release(struct preagg_program *p);
struct preagg_register *preagg_registers_new(const struct preagg_program *p); /* for free() */
void preagg_program_need(struct preagg_program *p, size_t step, enum preagg_phase phase);
/* The earliest step that differs from this one only by a constant, which is added to *offset. offset NULL: an equal step. */
size_t preagg_program_origin(const struct preagg_program *p, size_t step, __int128 *offset);
bool preagg_step_is_stored(const struct preagg_step *step); /* its column's zone map describes it */
/* Fills a register for each step of the phase; false after a failure, which is the cursor's. */
bool preagg_program_run(const struct preagg_program *p, enum preagg_phase phase,
                        struct scan_cursor *c, const struct preagg_view *views,
                        const uint16_t *rows, size_t n, struct preagg_register *registers);

struct preagg_zone {
	int64_t min, max; /* min > max: no values */
	bool nulls;
};
/* Over the row groups that the source still has. */
struct preagg_zone preagg_zone_of(struct scan_source *s, size_t column);

SEGMENT_INLINE double preagg_real(int64_t stored)
{
	int64_t bits = scan_float_order(sizeof(double), stored);
	double real;
	memcpy(&real, &bits, sizeof(real));
	return real;
}

#endif

/* Inside engine/executor/preagg: the summaries of one aggregation.
 *
 * A dimension is whatever divides or drops rows: a key, the condition `where`, or a column with filters. A summary answers for its
 * file if the query treats all values of each class alike. Nothing else is trusted: names and proposals only find candidates. */
#ifndef ROOST_ENGINE_PREAGG_SUMMARY_PRIV_H
#define ROOST_ENGINE_PREAGG_SUMMARY_PRIV_H

#include "engine/executor/preagg/preagg_priv.h"
#include "engine/executor/preagg/summary.h"
#include "engine/executor/preagg/summary_budget.h"

/* A value that none of the query's row groups has, so that its key has no class for it. */
enum { PREAGG_UNSEEN = PREAGG_DROPPED - 1 };
/* Only a narrow report gets a summary with more rows than this part of its file's. */
enum { PREAGG_ROWS_PER_SUMMARY_ROW = 8 };
/* A narrow query keeps at most this part of the codes of a dimension. */
enum { PREAGG_NARROW_PART = 8 };

static inline bool preagg_keeps_few(double part)
{
	return part * (double)PREAGG_NARROW_PART <= 1;
}

struct preagg_grouping { /* in the block cache */
	uint64_t owner;  /* the table dictionary whose codes it has; 0: numbers */
	struct segment_digest name;
	struct preagg_grouping_head head;
	uint16_t classes[]; /* by code */
};

struct preagg_proof {             /* of how the query treats the classes of a grouping */
	struct scan_block *block; /* of the grouping, pinned */
	const struct preagg_grouping *grouping;
	int32_t *to;    /* by class: that of the query's key, or PREAGG_DROPPED; NULL: not tried */
	uint32_t stamp; /* of the key's classes at that time */
	VEC(uint16_t) kept; /* The classes that the query does not drop. */
	bool holds;
	bool needs_all_groups; /* it holds only if no row group of the file was pruned */
};

struct preagg_dimension {
	struct preagg_key *key; /* NULL: it only drops rows */
	size_t column, step;    /* one of them is SIZE_MAX */
	int64_t unit;
	bool is_coded;
	struct preagg_dictionary
		*dictionary; /* if it is coded; without a key, opened on first use */
	VEC(const struct scan_predicate *) filters;
	VEC(struct preagg_proof *) proofs;
	struct scan_block *lesson; /* The dimension's lesson, a pinned preagg_grouping, or NULL. */
};

/* Of a measure. A count holds the NULLs, and a sum of integers what its high word adds to the signed low one: both are mostly 0. */
struct preagg_state {
	enum preagg_word_kind
		kind; /* counts values, adds wide, adds reals, or keeps the greatest */
	size_t step, word;
	uint64_t flip;
};

struct preagg_file { /* a part of the source that may have a summary */
	uint32_t part;
	uint32_t
		dimensions; /* a bit for each that it needs: filters that all its rows pass need none */
	bool is_whole;      /* no row group was pruned when the keys were opened */
	bool is_taken;      /* its summary answers */
	bool is_queued;     /* True if a build of the file's summary has begun. */
	uint64_t rows;      /* of the row groups that the query would read */
	struct preagg_account account;
	struct segment_digest name;
	const char *
		column; /* of the file, among whose pieces the summary is stored; NULL: it is not */
	struct scan_block *block;                           /* of the summary, pinned; or NULL */
	struct preagg_proof *proofs[PREAGG_DIMENSIONS_MAX]; /* by dimension */
};

struct preagg_summarizer {
	struct preagg *preagg;
	bool forced, expected, has_filters;
	bool reads_only;    /* See PREAGG_SUMMARIES_READ. */
	bool has_continued; /* True if the run has done its share of building. */
	/* The start of the run, and the time that it has spent on builds before its scan. */
	int64_t began_us, building_us;
	struct preagg_dimension dimensions[PREAGG_DIMENSIONS_MAX];
	size_t n_dimensions;
	VEC(struct preagg_state) states;
	size_t n_words; /* the first counts rows */
	VEC(struct preagg_file) files;
	VEC(struct scan_unit) units; /* of the files that are taken */
	size_t pinned_bytes;
	double passing; /* the share of the rows that the filters keep */
	struct preagg_summary_stats stats;
};

SEGMENT_INLINE bool preagg_file_needs(const struct preagg_file *f, size_t dimension)
{
	return f->dimensions >> dimension & 1;
}

/* ---- summary_shape.c ---- */
/* Lists the dimensions, states and files. False: summaries cannot answer this scan. */
bool preagg_shape_open(struct preagg_summarizer *x);
/* Of a coded dimension; NULL if it has no room. */
struct preagg_dictionary *preagg_dimension_dictionary(const struct preagg_summarizer *x,
                                                      struct preagg_dimension *d);

/* ---- summary_proof.c ---- */
/* The query's class for a code of such a grouping, PREAGG_DROPPED or PREAGG_UNSEEN. */
int32_t preagg_treat(const struct preagg_dimension *d, const struct preagg_grouping_head *head,
                     uint32_t code);
/* Whether the file's summary answers the query. Keys with a lookup have their classes. */
bool preagg_prove(const struct preagg_summarizer *x, const struct preagg_file *f);

/* ---- summary_store.c ---- */
/* Gives the file its summary and groupings, from the block cache or the data cache, if all are there. */
void preagg_store_find(struct preagg_summarizer *x, struct preagg_file *f);
/* Likewise from their stored forms, which enter both caches. groupings: by dimension. */
void preagg_store_add(struct preagg_summarizer *x, struct preagg_file *f, struct str summary,
                      const struct str *groupings);
bool preagg_store_has_room(const struct preagg_summarizer *x);

/* ---- summary_group.c ---- */
struct preagg_draft {               /* the groupings of one dimension, for the files of a build */
	struct preagg_key key;      /* has codes for all their rows */
	struct preagg_key proposal; /* the same, with the classes that the planner proposes */
	/* The labels that replace the proposal's classes after a lookup in slices, or NULL. */
	const int32_t *labels;
	struct buf shared; /* a stored form; empty: each file gets its own */
	double keeps;      /* the share of the codes that the query keeps */
	bool by_lesson; /* True if only the dimension's lesson and the query tell values apart. */
	bool by_value;  /* True if each value gets a class, whatever its lookup returns. */
};
/* Returns false if the proposal is not complete by until_us. A later run then continues it. */
bool preagg_draft_propose(const struct preagg_summarizer *x, size_t dimension, int64_t until_us,
                          struct preagg_draft *draft);
/* Writes a grouping for the codes from `first` to `last`, which also refines `previous` (may be NULL). False: it is too large. */
bool preagg_draft_write(const struct preagg_dimension *d, struct preagg_draft *draft,
                        uint32_t first, uint32_t last, const struct preagg_grouping *previous,
                        struct buf *out);

/* Fills the classes for g's head, so that they refine `previous` (may be NULL) and the query's classes. `g` has at most PREAGG_NO_CLASS
 * codes. */
void preagg_grouping_refine(const struct preagg_dimension *d,
                            const struct preagg_grouping *previous, struct preagg_grouping *g);

/* ---- summary_lesson.c ---- */
bool preagg_lesson_suits(const struct preagg_dimension *d, uint32_t max_code);
/* Gives the dimensions their lessons, if a file needs a coarse summary. Call it before the lookups. */
void preagg_lessons_open(struct preagg_summarizer *x);
/* Creates the dimension's lesson for the file's shape, or gives it the codes of a draft's key. */
void preagg_lesson_extend(struct preagg_summarizer *x, const struct preagg_file *f,
                          size_t dimension, const struct preagg_key *key);
/* Adds the literals of a run that has scanned a file. */
void preagg_lessons_learn(struct preagg_summarizer *x);
/* Returns true if narrow runs of the file's shape have kept different values of the dimension's lookup. */
bool preagg_lesson_has_varied(const struct preagg_summarizer *x, const struct preagg_file *f,
                              size_t dimension);

/* ---- summary_proposal.c ---- */
/* Looks up further codes of the draft's proposal. Returns whether all have their labels. */
bool preagg_proposal_continue(struct preagg_draft *draft, const struct preagg_job *job,
                              int64_t until_us);

/* ---- summary_pace.c ---- */
struct preagg_pace { /* The limits on the building that the threads of a run do together. */
	int64_t until_us;
	uint64_t max_rows;
	const atomic_bool *cancelled; /* may be NULL */
	bool is_idle; /* True if no query is waiting, so that only cached data can be read. */
	_Atomic uint64_t rows; /* The rows read so far. */
	atomic_bool has_begun;
};
/* Returns the time that a scan of the file would take. */
double preagg_pace_scan_us(const struct preagg_summarizer *x, const struct preagg_file *f);
/* Returns the time until which the run may work on builds before its scan. */
int64_t preagg_pace_before_scan(const struct preagg_summarizer *x);
/* Records the time of the scan that has just ended. */
void preagg_pace_measure(const struct preagg_summarizer *x);
/* has_scanned is false if the rows are left to DuckDB. */
struct preagg_pace preagg_pace_after_scan(const struct preagg_summarizer *x, bool has_scanned);
/* Returns true if a step of this duration fits. A run's first step always fits, so that every build ends. */
bool preagg_pace_allows(const struct preagg_pace *pace, int64_t step_us);

/* ---- summary_rows.c ---- */
struct preagg_pass { /* over one file */
	/* A pass outlives its query, so `summarizer` is a copy of the states and sizes, and `file` is a copy of the file's identity. */
	const struct preagg_summarizer *summarizer;
	const struct preagg_file *file;
	/* The row groups of the query's scan. The block cache ranks pages by this number. */
	size_t scan_groups;
	const struct preagg_program *program;
	struct preagg_draft *drafts;                 /* by dimension */
	struct str groupings[PREAGG_DIMENSIONS_MAX]; /* likewise */
	uint64_t max_rows;
	bool can_coarsen;   /* True if lessons may make a summary that is too large smaller. */
	bool extrapolates;  /* True if an estimate from the first rows may end the pass. */
	uint64_t max_slots; /* With more combinations than this, the pass uses a hash table. */
};
struct preagg_summing; /* the state of a pass */
int preagg_summing_new(const struct preagg_pass *pass, struct preagg_summing **ret,
                       struct err *err);
void preagg_summing_free(struct preagg_summing *m);
DEFINE_CLEANUP(struct preagg_summing, preagg_summing_free)
size_t preagg_summing_bytes(const struct preagg_summing *m);
/* Continues reading `source`, which has all row groups of the file and no filters, and at the end writes the summary. Returns -E2BIG if
 * the summary exceeds max_rows. The pass can continue after PREAGG_PAUSED, and after PREAGG_UNREADABLE, which means that its next row
 * group could not be read. */
enum { PREAGG_PAUSED = 1, PREAGG_UNREADABLE };
int preagg_summarize(struct preagg_summing *m, struct scan_source *source, struct preagg_pace *pace,
                     struct buf *out, struct err *err);
/* Room for another batch. */
int preagg_hash_make_room(struct preagg *p, struct preagg_hash *h, struct err *err);

/* ---- summary_build.c ---- */
/* The build of one file's summary. It is independent of the query that began it. */
struct preagg_build {
	struct preagg_recipe *recipe; /* Builds that began together share a recipe. */
	struct preagg_file file;
	const struct scan_file *data;
	struct preagg_pass pass;
	struct preagg_summing *summing; /* The state of the pass while it is under way, or NULL. */
	struct buf own[PREAGG_DIMENSIONS_MAX], summary;
};
enum { PREAGG_BUILD_FILES_MAX = 256 };
/* Chooses the groupings for files that need the same dimensions, and fills ret by file. It leaves NULL for a file whose codes, proposals
 * or groupings are not ready by until_us, and for one that cannot have a summary, which is refused. A failure is that of a lookup. */
int preagg_builds_begin(struct preagg_summarizer *x, struct preagg_file *const *files, size_t n,
                        int64_t until_us, struct preagg_build **ret, struct err *err);
/* Continues the build's pass, and returns the same codes as preagg_summarize(). */
int preagg_build_continue(struct preagg_build *build, struct preagg_pace *pace);
/* Gives a finished summary to the file that has its name, in any query. */
void preagg_build_deliver(const struct preagg_build *build, struct preagg_summarizer *x,
                          struct preagg_file *f);
/* Returns the build's memory use, excluding `summing` and the file. */
size_t preagg_build_bytes(const struct preagg_build *build);
void preagg_build_free(struct preagg_build *build);

/* ---- summary_queue.c ---- */
enum { PREAGG_PASSES_SHARE = 16 }; /* Paused passes get this fraction (1/n) of the memory limit. */
/* Drops the builds that are unused or exceed their memory. Passes grow, and the limit can fall. */
void preagg_queue_sweep(int64_t memory_limit);
bool preagg_queue_has_room(int64_t memory_limit);
void preagg_queue_add(struct preagg_build *build); /* The queue takes ownership of the build. */
/* Sets the file's is_queued, or delivers its finished build if that is allowed. */
void preagg_queue_find(struct preagg_summarizer *x, struct preagg_file *f, bool may_deliver);
/* Works on the builds of these files. */
void preagg_queue_continue(const struct preagg_summarizer *x, struct preagg_file *const *files,
                           size_t n, struct preagg_pace *pace);

/* ---- summary_fold.c ---- */
uint64_t preagg_fold_rows(const struct preagg_file *f); /* at most so many are added */
/* Adds the summaries of the files that are taken. The first comes before the scan fills an array of cells, the second after it has
 * filled hash tables. */
int preagg_fold_into_array(struct preagg_summarizer *x, unsigned threads, struct err *err);
int preagg_fold_into_hash(struct preagg_summarizer *x, struct err *err);

#endif

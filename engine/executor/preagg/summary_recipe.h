/* Inside engine/executor/preagg: what the builds that one query begins together have in common. */
#ifndef ROOST_ENGINE_PREAGG_SUMMARY_RECIPE_H
#define ROOST_ENGINE_PREAGG_SUMMARY_RECIPE_H

#include "engine/executor/preagg/summary_priv.h"

struct preagg_recipe {
	atomic_size_t refs;
	/* An excerpt of the query's source, with a part for each file. */
	struct scan_source *source;
	struct preagg_program program;
	struct preagg_draft drafts[PREAGG_DIMENSIONS_MAX];
	/* Open dictionaries count toward a limit, so the keys' are open only while a pass runs. */
	int64_t table;
	uint64_t dictionary_ids[PREAGG_DIMENSIONS_MAX];
	struct preagg_summarizer shape; /* The copy of the summarizer that the passes use. */
	struct preagg memory; /* This member only holds the memory reservations of the passes. */

	/* The remaining fields serve only the query that begins the builds. */
	struct preagg_summarizer *summarizer;
	const struct preagg_file *sample; /* all files need its dimensions */
	int64_t until_us;
	bool is_coarse; /* True if the groupings follow lessons. */
	/* True for each part whose codes are incomplete. */
	atomic_bool lacks_codes[PREAGG_BUILD_FILES_MAX];
};

/* ---- summary_build.c ---- */
/* Returns a view of the recipe's source with the row groups of one file. It is not released. */
struct scan_source preagg_build_source(const struct preagg_build *build);

/* ---- summary_choice.c ---- */
/* Prepares the drafts, whose keys are open. Returns false if a proposal was not complete in time. */
bool preagg_recipe_propose(struct preagg_recipe *b);
void preagg_recipe_extend_lessons(struct preagg_recipe *b);
/* Fills the groupings and limits of the build's pass. Returns false if a grouping is too large. */
bool preagg_build_choose_groupings(struct preagg_build *build, const struct preagg_file *f);

#endif

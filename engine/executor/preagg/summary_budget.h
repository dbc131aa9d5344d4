/* Decides when a summary is worth building. Costs are estimates in nanoseconds, so the decision is repeatable.
 *
 * A shape is what the runs of a report have in common, apart from their literals. A file's first summary is built once the scans that
 * it would have saved have cost as much. Any other is paid for by its shape, with a tenth of its scans and half of its savings.
 * Thread: safe. Limits: its tables follow preagg_slots_count(); what they forget only delays a build. */
#ifndef ROOST_ENGINE_PREAGG_SUMMARY_BUDGET_H
#define ROOST_ENGINE_PREAGG_SUMMARY_BUDGET_H

#include <stdbool.h>
#include <stdint.h>

struct preagg_account {
	uint64_t shape, file;
	uint64_t rows; /* of the file */
};

/* A run has scanned the file, or a summary has saved that. */
void preagg_budget_note(struct preagg_account a, uint64_t scan_ns, bool saved);
bool preagg_budget_allows(struct preagg_account a, uint64_t build_ns);
/* Works like preagg_budget_allows(), and also charges the cost. Concurrent runs then leave the file to this run. */
bool preagg_budget_spend(struct preagg_account a, uint64_t build_ns);
/* Counts an attempt to begin builds. Returns false after many attempts without a build, as when each run's proposal has other literals. */
bool preagg_budget_may_postpone(struct preagg_account a);
/* Returns true only at the first call for the shape, so that a report whose lookups are always slow postpones its builds only once. */
bool preagg_budget_postpones_once(struct preagg_account a);
/* The summary was too large. For an hour that is assumed of all files with up to half as many rows again. */
void preagg_budget_refuse(struct preagg_account a);
bool preagg_budget_is_refused(struct preagg_account a);
/* Gives coarse summaries to the shape's files with up to 1.5 times as many rows. The file's next build counts as its first. */
void preagg_budget_coarsen(struct preagg_account a);
bool preagg_budget_is_coarse(struct preagg_account a);
/* The first call for a file that gets coarse summaries ends that state for its shape, since an estimate may have caused it. */
void preagg_budget_retry_once(struct preagg_account a);
bool preagg_budget_was_retried(struct preagg_account a);

/* Returns the measured time for each row that the shape scans in the file, or 0 if unknown. The value falls at once and rises slowly,
 * since cold caches and other tasks only add time. */
double preagg_budget_row_us(struct preagg_account a);
void preagg_budget_measure(struct preagg_account a, double row_us);

#endif

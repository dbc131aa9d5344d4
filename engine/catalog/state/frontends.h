/* The FEs that have the catalog: who they are, who leads, and how their number changes.
 *
 * A new FE is named first (ADD), then it starts with --helper, says hello with the id of its disk, gets the log, and votes once it
 * has all of it: so a name that nobody stands behind costs no majority. A disk that was wiped has another id and begins anew.
 * Thread: safe. Limits: META_FRONTENDS_MAX. */
#ifndef ROOST_ENGINE_META_FRONTENDS_H
#define ROOST_ENGINE_META_FRONTENDS_H

#include "engine/catalog/state/meta.h"

enum { META_FRONTENDS_MAX = 16 };

struct meta_frontend {
	int64_t id; /* of its disk; 0: it has not joined yet */
	char host[META_NAME_MAX];
	int edit_log_port, http_port, query_port, rpc_port;
	bool observer; /* never votes */
	bool voter;    /* false: a follower that does not have all of the log yet */
	int64_t added_ts, start_ts;
	char version[64];
	/* As this FE sees it now. */
	bool leader, self, alive;
	bool lags, unwritable; /* the second is known of this FE only */
	int64_t heard_ts, replayed;
};

/* All, the one FE of a cluster that has no others as well; at most META_FRONTENDS_MAX. */
size_t meta_frontends(struct meta *m, struct meta_frontend out[META_FRONTENDS_MAX]);
/* The same as their leader sees it, which hears from each of them: for people. */
size_t meta_frontends_seen(struct meta *m, struct meta_frontend out[META_FRONTENDS_MAX]);
/* The one that changes go to, if it is known. */
bool meta_leader(struct meta *m, struct meta_frontend *ret);
/* Whether a majority has recently confirmed this one as the leader. Always true for one that is alone. Reads that must be
 * current call meta_catch_up(). */
bool meta_leads(struct meta *m);
/* For how long nobody has led, as far as this one knows; 0: somebody does. */
int64_t meta_leaderless_ms(struct meta *m);
int64_t meta_commit_index(struct meta *m); /* as far as this FE knows; 0 for one that is alone */
/* False for one whose disk is full: while no FE can lead, those answer with what they have. */
bool meta_has_missed(struct meta *m, int64_t index);
/* A mark in its directory: it is known to lack committed changes. */
void meta_set_outlived(struct meta *m, bool outlived);
bool meta_is_outlived(struct meta *m);
/* Whether it has waited for a leader in vain for META_PATIENCE_MS (forward.h). The time before it noticed does not count: it may not have
 * run, while all was well with the others. */
bool meta_has_waited_out(struct meta *m);
/* Why clients are better served by the other FEs, which have a leader: "LAGGING" or "UNWRITABLE"; else NULL. */
const char *meta_unfit(struct meta *m);
/* Whether the others have gone on without this one: what it has is of the past. */
bool meta_is_dropped(struct meta *m);
/* A worker refuses this one, since it serves a later generation of the cluster (quorum.h). */
void meta_set_past(struct meta *m);
uint64_t meta_generation(struct meta *m);
/* The leader's term while this one leads, else 0. It grows with each leader; 1 for one that is alone. */
uint64_t meta_term(struct meta *m);
/* The term of the leader that this one knows; 0: it knows none, or is alone. */
uint64_t meta_leader_term(struct meta *m);

/* ALTER SYSTEM ADD and DROP FOLLOWER, OBSERVER. */
int meta_add_frontend(struct meta *m, const char *host, int edit_log_port, bool observer,
                      struct err *err);
int meta_drop_frontend(struct meta *m, const char *host, int edit_log_port, bool observer,
                       struct err *err);
/* Another takes over, if one can, within a moment: before this one ends. */
void meta_hand_over(struct meta *m);
/* Returns when that one leads. */
int meta_transfer_leader(struct meta *m, const char *host, int edit_log_port, struct err *err);

/* state.quorum's rows, and back; for the files of engine/catalog. */
size_t meta_frontends_decode(const json_t *quorum, struct meta_frontend out[META_FRONTENDS_MAX]);
json_t *meta_frontends_encode(uint64_t term, const struct meta_frontend *f, size_t n);

#endif

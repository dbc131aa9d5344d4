/* The statements behind the backup resources, sent as root. Each operation can be repeated after an interruption.
 * Thread: blocks its caller; one at a time for a cluster, besides ACT_CONTINUE. */
#ifndef ROOST_OPERATOR_ACT_SNAPSHOTS_H
#define ROOST_OPERATOR_ACT_SNAPSHOTS_H

#include "operator/act/fe.h"

/* ACT_CONTINUE keeps the continuous backup running; without a repository, it stops it. */
enum act_snapshot_verb { ACT_BACK_UP, ACT_RESTORE, ACT_EXPIRE, ACT_CONTINUE };

struct act_snapshot {
	enum act_snapshot_verb verb;
	const char *name;
	const json_t *target, *repository; /* fe.h's target; spec.repository */
	const json_t *spec;                /* of the resource */
	bool skip_empty;                   /* a cluster without databases is not backed up */
	bool (*should_stop)(void *arg);
	void *arg;
	/* Results: */
	json_t *status;     /* the caller's object, which gets the recovery point or range */
	const char *reason; /* of a failure, for a condition */
	bool final;         /* repeating it would not help */
	int64_t bytes, uploaded_bytes; /* unchanged unless this call wrote a snapshot */
};

int act_snapshot_run(struct kube_client *kube, struct act_snapshot *s, struct err *err);

#endif

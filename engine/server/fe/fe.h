/* The components of a running FE. Call these functions from the main thread, with SIGTERM and SIGINT blocked. */
#pragma once

#include "engine/common/conf/fe.h"
#include "engine/sql/session/session.h"
#include "lib/base/version.h"

#define SERVER_VERSION "8.0.33-roost-" ROOST_VERSION

enum { FE_STOP_MS = 2000, FE_FOLLOW_MS = 50 };

struct fe {
	struct conf_fe conf;
	const char *helper; /* "host:edit_log_port" of another FE; NULL: none was named */
	char *token_file, *fe_rpc, *spool_dir, *stats_dir;
	struct meta *meta;
	struct admit *admit;
	struct cluster *cluster;
	struct front *front;
	struct stats *stats;
	struct exec *parser;
	struct coord *coord;
	struct profiles *profiles;
	struct sql_server sql;
	struct sql_maintenance *maintenance;
	struct sql_reseal *reseal;
	struct sql_leavers *leavers;
	struct sql_refresher *refresher;
	struct sql_continuous *continuous;
	struct sql_tasks *tasks;
	struct wire *wire;
	struct flight *flight;
	struct wire_tls *certificate; /* for /metrics, which outlives the MySQL server */
	struct wire_follow *follow;
	struct backup *backup;
	struct backup_reclaim *reclaim;
};

/* Starts all components from conf and helper. Call fe_stop() even if it fails. */
int fe_start(struct fe *fe, struct err *err);
/* The last step of fe_start(): the HTTP servers. */
void fe_configure_access(const struct fe *fe);
int fe_start_http(struct fe *fe, struct err *err);
/* Transfers leadership, so that the other FEs need not wait for an election timeout. */
void fe_hand_over(struct fe *fe);
/* Gives running statements grace_ms, then stops the components in dependency order and frees conf. */
void fe_stop(struct fe *fe, int64_t grace_ms);

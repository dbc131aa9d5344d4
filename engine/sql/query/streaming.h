/* Connects a SELECT's run to a sink that takes rows early. Thread: the session's. */
#ifndef ROOST_ENGINE_SQL_QUERY_STREAMING_H
#define ROOST_ENGINE_SQL_QUERY_STREAMING_H

#include "engine/sql/query/query_priv.h"

/* coord_run() of its plan, which streams if q->streams and the plan allow it. Sets q->streamed. */
int sql_query_run_stages(struct sql_query *q, struct coord_job job, json_t **ret_answer,
                         struct xchg_reader **ret_rows);

#endif

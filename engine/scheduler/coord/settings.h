/* A query's exchange settings, goal and prices (docs/exchange.md). Plain values; all zero means direct and fast. */
#ifndef ROOST_ENGINE_SCHEDULER_COORD_SETTINGS_H
#define ROOST_ENGINE_SCHEDULER_COORD_SETTINGS_H

#include <jansson.h>

#include "engine/common/s3/s3.h"

enum coord_medium { COORD_DIRECT, COORD_BUCKET, COORD_AUTO };
enum coord_goal { COORD_FAST, COORD_CHEAP, COORD_SECONDS, COORD_MONEY };

struct coord_prices {
	double get, put, byte, node_ms; /* each of one */
};

struct coord_settings {
	enum coord_medium medium;
	int64_t after_ms; /* auto: through the bucket from this age of the query on */
	bool pipelining, double_write, hedge, serial;
	enum coord_goal goal;
	double limit; /* of seconds or money */
	struct coord_prices prices;
	/* The bytes of stored data for one task. With 0, splits follow the expected work. */
	int64_t split_bytes;
	/* The CPU time of the statement's earlier runs, or 0 if there were none. */
	int64_t known_ms;
};

struct coord_usage {
	int64_t of[S3_COUNTS]; /* by attempts that succeeded */
	int64_t node_us;       /* for which nodes had a task of the query, each node counted once */
};
/* The "cost" of a profile. */
json_t *coord_cost_json(const struct coord_usage *u, const struct coord_prices *p);

#endif

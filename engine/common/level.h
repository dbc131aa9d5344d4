/* The feature levels (catalog/state/level.h) at which this release runs. Every FE and worker reports the newest. */
#ifndef ROOST_ENGINE_COMMON_LEVEL_H
#define ROOST_ENGINE_COMMON_LEVEL_H

enum { FEATURE_LEVEL_MIN = 20, FEATURE_LEVEL_SUPPORTED = 21 };

/* Ends the message that refuses a node or a cluster below FEATURE_LEVEL_MIN. */
#define FEATURE_LEVEL_WAYS                                                                    \
	"upgrade to 0.4.7 and let the level reach 20, or stop all nodes and start them with " \
	"this release"

#endif

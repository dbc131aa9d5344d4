/* The newest feature level (catalog/state/level.h) that this release supports. Every FE and worker reports it. */
#ifndef ROOST_ENGINE_COMMON_LEVEL_H
#define ROOST_ENGINE_COMMON_LEVEL_H

enum { FEATURE_LEVEL_SUPPORTED = 20 };

#endif

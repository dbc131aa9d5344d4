/* The CNs that a task may ask for cached columns (rpc.h's bucket.donors). */
#ifndef ROOST_ENGINE_COMMON_DONORS_H
#define ROOST_ENGINE_COMMON_DONORS_H

enum { RPC_DONORS_MAX = 16 };

#endif

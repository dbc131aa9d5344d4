/* What starrocks.c and starrocks_read.c share. Private to the room. Thread: plain values. */
#ifndef ROOST_SCALER_SOURCE_STARROCKS_PRIV_H
#define ROOST_SCALER_SOURCE_STARROCKS_PRIV_H

/* Where a cluster's own compute nodes are. */
#define SOURCE_DEFAULT_HOUSE "default_warehouse"

#endif

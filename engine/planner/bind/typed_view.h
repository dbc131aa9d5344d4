/* The columns of an external catalog's view get the types that the catalog stores. Thread: one. */
#ifndef ROOST_ENGINE_BIND_TYPED_VIEW_H
#define ROOST_ENGINE_BIND_TYPED_VIEW_H

#include "engine/planner/bind/typed.h"

/* The derived table of such a view has its FIELDs (common/formats/field.h) under this key, until it is typed. */
#define BIND_VIEW_FIELDS "view_fields"

/* Casts only the scalar columns whose types differ, so that conditions on the others prune. A value that does not fit is an error. */
void bind_typed_view(struct typed *t, json_t *ref, const struct typed_row *row);

#endif
